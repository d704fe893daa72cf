---
bugfixes:
  - mesh - the mesh comes up with kernel WireGuard, which is the default on hosts with Debian's kernel.
