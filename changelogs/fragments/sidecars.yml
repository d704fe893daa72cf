---
minor_changes:
  - >-
    Services accept ``sidecars``: up to 32 more containers in each task, which share its address, start in order
    and stop in reverse. A sidecar with ``once`` is an init container. ``warren logs``, ``exec`` and ``cp`` select one
    with ``--container``, and ``warren_logs`` and ``warren_exec`` with ``container``.
  - >-
    A Compose service with ``network_mode: service:NAME`` is converted to a sidecar if that does not change its
    behavior.
