---
bugfixes:
  - The C(acme) settings can be set and changed on an existing cluster, with C(site.yml), C(warren_cluster) or
    C(warren apply). The error for a setting that is fixed at creation names the current and the requested value.
