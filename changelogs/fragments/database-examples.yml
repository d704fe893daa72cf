---
minor_changes:
  - New examples run Redis with Sentinel, and PostgreSQL with Patroni, as stateful services with automatic failover.
