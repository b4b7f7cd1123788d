package springrabbit;

record Order(String id, String product, int quantity) {}
