-- The tables of Floatvalve's outbox and inbox, for H2. Times are microseconds since 1970.
create table if not exists floatvalve_outbox (
  id bigint generated always as identity primary key,
  broker varchar not null,
  destination varchar not null,
  route bigint not null,
  lane bigint not null,
  message_id varchar(255),
  created bigint not null,
  retry_at bigint default 0 not null,
  held_lane bigint generated always as (case when retry_at <> 0 then lane end),
  attempts integer default 0 not null,
  error varchar(40),
  message varbinary,
  large_message binary large object
);
create index if not exists floatvalve_outbox_next on floatvalve_outbox (route, retry_at, id);
create index if not exists floatvalve_outbox_held on floatvalve_outbox (held_lane, retry_at);

create table if not exists floatvalve_inbox (
  id binary(16) primary key,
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
