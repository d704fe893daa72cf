---
minor_changes:
  - >-
    Mesh - new hosts send WireGuard keepalives only on paths through NAT. Upgraded nodes keep sending them to all peers
    until you set ``warren_keepalive_peers`` to ``nat``. Set it to ``all`` for hosts behind a stateful firewall that
    blocks the mesh port. ``warren_mesh_peers_answering`` counts idle peers as answering.
  - >-
    Mesh - a node of a large cluster no longer examines all of its peers every 5 seconds or when one
    of them changes.
  - >-
    Hosts - the limits of the kernel's neighbor and connection tracking tables are raised, but never lowered. See
    ``warren_neighbor_table_size`` and ``warren_conntrack_max``.
  - >-
    Playbooks - ``site.yml``, ``upgrade.yml``, ``reset.yml`` and ``mesh.yml`` no longer read the variables of all hosts
    once for each host, and workers no longer pass one at a time through the steps that restart managers.
