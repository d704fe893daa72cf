---
minor_changes:
  - >-
    Services - ``network_mode: host`` runs tasks in the network of their node, on nodes with
    ``warren_allow_host_network``. The scheduler knows their listed ports.
  - >-
    Services - a port can be a range such as ``10000-20000``, and can be published on one ``address``, including
    127.0.0.1.
  - >-
    Services - ``security.groups`` adds groups by number or by name, and ``security.devices`` accepts a directory such
    as ``/dev/dri``.
  - >-
    Compose and Swarm - ``network_mode: host``, ``group_add`` and port ranges are converted. A port such as
    ``127.0.0.1:5432:5432``, which was not published before, is now published on that address of every node, so two
    projects cannot both use it.
