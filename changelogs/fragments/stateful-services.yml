---
minor_changes:
  - >-
    Services accept ``stateful``. Each slot then has one task at a time, DNS names that resolve before the task is
    healthy and in reverse, and with ``per_slot`` mounts a volume of its own that is deleted only on request. Updates
    and drains leave ``min_healthy`` slots ready.
  - >-
    With ``slot_order: ordered``, a service starts its slots one after another, and scales down from the highest.
  - >-
    With ``placeholders``, ``$(WARREN_SLOT)``, ``$(WARREN_NODE)``, ``$(WARREN_SERVICE)`` and others are expanded in
    ``command``, ``args``, ``env`` and ``hostname``. The Swarm import converts templates such as ``{{.Task.Slot}}``,
    and a Compose file can ask for the same.
