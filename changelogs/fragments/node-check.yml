---
minor_changes:
  - >-
    ``site.yml``, ``upgrade.yml`` and ``replace-node.yml`` test each new or changed node with a throwaway task, and
    fail with the cause and the remedy if the node cannot run services. ``warren node check``, the module
    ``warren_node_check`` and ``POST /nodes/check`` run the same test on request. Set ``warren_cluster_check`` to false
    to skip it.
  - >-
    ``reset.yml`` removes ``/var/lib/warren-volumes`` if it is empty. ``warren_files`` has the option
    ``absent_if_empty`` for this.
