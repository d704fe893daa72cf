---
minor_changes:
  - site.yml - packages and units that are as they should be cost no call to the host, and a manager joins five seconds
    sooner.
  - warren_preflight - C(warren_host) tells which of Warren's packages, units and files a host has.
bugfixes:
  - roles - with C(--start-at-task), or without the role C(preflight), a host has the address that the inventory gives it.
