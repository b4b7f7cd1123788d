create table if not exists accounts (
  customer varchar(64) primary key,
  balance bigint default 0 not null
);

create table if not exists orders (
  id varchar(64) primary key,
  number bigint generated always as identity,
  customer varchar(64) not null references accounts,
  cents int not null
);
