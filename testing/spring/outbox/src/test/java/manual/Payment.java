package manual;

record Payment(String account, long cents) {}
