---
minor_changes:
  - >-
    Services accept ``depends_on`` with Compose's conditions. The first start, each rollout and each job run wait for
    the listed services, and a job among them is run when it has changed. Converted Compose projects keep the key.
