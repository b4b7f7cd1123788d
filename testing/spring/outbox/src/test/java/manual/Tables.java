package manual;

final class Tables {
  static final String SCRIPT =
      """
      create table payments (account varchar, cents bigint);
      create table accounts (id varchar primary key, balance bigint);
      insert into accounts values ('ada', 0);
      """;

  private Tables() {}
}
