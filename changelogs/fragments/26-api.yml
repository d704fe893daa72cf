---
bugfixes:
  - The C(acme) settings can be set and changed on an existing cluster, with C(site.yml), C(warren_cluster) or
    C(warren apply). The error for a setting that is fixed at creation names the current and the requested value.
  - When a call times out while the managers keep refusing it, the CLI and the modules report the refusal, such as
    C(no leader is known), instead of sometimes C(did not answer in time).
  - warren node prune - C(-o json) lists the nodes by name instead of in the order in which they answered.
  - A rollback that the client repeats because the manager answered slowly no longer fails or names a rollout that
    does not exist.
