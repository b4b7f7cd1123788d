package comparisons;

record Invoice(int order, long cents) {}
