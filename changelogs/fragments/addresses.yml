---
bugfixes:
  - A node whose public address is translated by NAT, as at AWS, Google Cloud, Azure and Oracle Cloud, becomes ready, and
    reports the MTU of its route.
  - A worker reaches the manager on its own host locally, so it needs neither hairpin NAT nor a firewall rule for the
    host's own public address.
