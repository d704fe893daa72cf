---
bugfixes:
  - >-
    warren_apply, warren_compose, ``warren apply``, ``warren stack rm``, ``warren compose down`` - wait until the nodes
    have deleted the removed volumes, and fail if that times out. A volume was reported as removed while it still existed.
