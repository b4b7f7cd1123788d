package orders;

/** The {@code balance} is what the customer owes after this order, in cents. */
record OrderBooked(String orderId, String customer, long balance) {}
