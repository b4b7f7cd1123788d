insert into accounts (customer)
select * from (values ('ada'), ('bob'), ('eve')) as samples
where not exists (select 1 from accounts);
