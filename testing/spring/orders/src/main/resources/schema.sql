create table if not exists orders (
  id varchar primary key,
  product varchar not null,
  quantity int not null check (quantity > 0)
);
