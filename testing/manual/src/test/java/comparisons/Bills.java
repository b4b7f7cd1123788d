package comparisons;

/** The business code of a service. */
interface Bills {
  Invoice bill(Order order);
}
