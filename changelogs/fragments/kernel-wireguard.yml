---
bugfixes:
  - site.yml, upgrade.yml, mesh.yml - preflight accepts the port that Warren's own kernel WireGuard interface holds.
  - mesh - the mesh comes up with kernel WireGuard, which is the default on hosts with Debian's kernel.
