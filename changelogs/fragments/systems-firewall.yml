---
minor_changes:
  - >-
    Firewalls - ``site.yml`` and ``mesh.yml`` open the ports that Warren needs in firewalld and ufw, and ``reset.yml``
    removes those rules. With ``warren_manage_firewall=false``, the commands are only printed.
  - >-
    Docker - a node can run Docker. Its policy of dropping forwarded packets no longer applies to tasks, and its
    containers stay isolated.
  - NetworkManager - the interfaces of the mesh and of tasks are marked as unmanaged.
breaking_changes:
  - >-
    Firewalls - ``upgrade.yml`` and ``site.yml`` add rules on existing nodes that run firewalld, ufw or Docker. Set
    ``warren_manage_firewall=false`` to keep managing them yourself.
