---
minor_changes:
  - >-
    Services can reserve GPUs and other devices with ``resources.reservations.gpus`` and ``devices``. Nodes report the
    devices in their CDI specs whose kind is in ``warren_allow_devices``, and no two tasks get the same one. Compose's
    GPU requests and Swarm's generic resources are converted. This is tested with stand-in devices, not with real GPUs.
