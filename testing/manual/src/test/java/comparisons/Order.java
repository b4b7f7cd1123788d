package comparisons;

record Order(int id, String customer) {}
