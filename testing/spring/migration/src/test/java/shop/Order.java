package shop;

public record Order(String customerName) {}
