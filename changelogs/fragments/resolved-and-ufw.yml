---
minor_changes:
  - >-
    role preflight - with an active ufw, it checks the rules that Warren needs and prints the missing ones. A host that
    has them no longer needs C(warren_preflight_foreign_firewalls=warn).
bugfixes:
  - On hosts with systemd-resolved, queries for unknown names no longer loop between resolved and Warren's DNS server.
  - The documented ufw rules now let tasks resolve names, and managers reach each other.
