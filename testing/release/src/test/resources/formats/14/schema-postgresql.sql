-- The tables of Floatvalve's outbox and inbox, for PostgreSQL. Times are microseconds since 1970.
create table if not exists floatvalve_outbox (
  id bigint generated always as identity primary key,
  broker text not null,
  destination text not null,
  route bigint not null,
  lane bigint not null,
  message_id varchar(255),
  created bigint not null,
  retry_at bigint default 0 not null,
  held_lane bigint generated always as (case when retry_at <> 0 then lane end) stored,
  attempts integer default 0 not null,
  error varchar(40),
  message bytea,
  large_message bytea
);
create index if not exists floatvalve_outbox_next on floatvalve_outbox (route, retry_at, id);
create index if not exists floatvalve_outbox_held on floatvalve_outbox (held_lane, retry_at)
  where held_lane is not null;

create table if not exists floatvalve_inbox (
  id bytea primary key,
  content bigint not null,
  attempt bigint not null,
  expires bigint not null
);
create index if not exists floatvalve_inbox_expires on floatvalve_inbox (expires);

create table if not exists floatvalve_lease (
  route bigint primary key,
  holder bigint not null,
  expires bigint not null
);
