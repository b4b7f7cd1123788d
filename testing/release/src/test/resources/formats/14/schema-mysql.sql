-- The tables of Floatvalve's outbox and inbox, for MySQL and MariaDB. Times are microseconds since 1970.
create table if not exists floatvalve_outbox (
  id bigint auto_increment primary key,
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
  message blob,
  large_message longblob,
  index floatvalve_outbox_next (route, retry_at, id),
  index floatvalve_outbox_held (held_lane, retry_at)
) engine = InnoDB character set utf8mb4;

create table if not exists floatvalve_inbox (
  id binary(16) primary key,
  content bigint not null,
  attempt bigint not null,
  expires bigint not null,
  index floatvalve_inbox_expires (expires)
) engine = InnoDB;

create table if not exists floatvalve_lease (
  route bigint primary key,
  holder bigint not null,
  expires bigint not null
) engine = InnoDB;
