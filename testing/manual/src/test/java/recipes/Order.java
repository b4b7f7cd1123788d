package recipes;

record Order(String id, String country) {}
