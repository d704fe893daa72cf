---
minor_changes:
  - >-
    ``warren service ls``, ``warren stack ls`` and tab completion no longer transfer tasks. The client reads long lists
    of services and nodes in pages, and ``Client.list_services`` accepts ``summary=True``.
  - >-
    Managers keep serving heartbeats and other calls while they build long lists, plan rollouts on many nodes, or apply
    large declarations.
  - >-
    With more than 50 nodes, ``warren mesh status``, ``warren_mesh_info`` and the check in ``site.yml`` probe a sample of
    the links, and report that they did. ``warren mesh status NODE`` and the module option ``nodes`` test all links of
    a node.
bugfixes:
  - >-
    A service is no longer reported as converged too early if nodes had lagged behind an earlier change of it.
