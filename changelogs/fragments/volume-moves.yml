---
minor_changes:
  - >-
    Moving volumes - ``warren volume move``, the ``move`` option of ``warren_volume`` and the REST API move a local
    volume to another node. The data is copied over the mesh while the service runs, and is verified with a checksum
    during a short stop. If the move fails, the old copy stays in use.
  - >-
    Drains - ``warren node drain --move-volumes``, the ``move_volumes`` option of ``warren_node`` and the playbook
    variable ``maintain_move_volumes`` move a node's local volumes to other nodes, within each service's
    ``min_healthy``.
