package orders;

record OrderPlaced(String orderId, String customer, int cents) {}
