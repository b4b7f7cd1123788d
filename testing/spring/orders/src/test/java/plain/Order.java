package plain;

record Order(String id, String product, int quantity) {}
