---
minor_changes:
  - An idle worker uses less CPU time to check its addresses and routes for drift.
  - The daemons load the Prometheus library at the first scrape, so they use less memory on hosts that are not scraped.
  - The leader no longer delays scheduling by up to 200 ms while a client creates many services in a row.
  - >-
    The comparison with Docker Swarm creates services with one replica, counts shims and sandboxes in memory and idle CPU
    usage, and includes a start of 24 replicas, which exceeds the sandbox reserve.
