databaseChangeLog:
  - changeSet:
      id: outbox
      author: ledger
      changes:
        - sqlFile:
            path: io/floatvalve/jdbc/schema-h2.sql
