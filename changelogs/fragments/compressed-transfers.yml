---
minor_changes:
  - Image layers that are not compressed, such as those from ``docker save``, are compressed in transit during a push
    and between nodes. Their digests do not change. ``warren cp`` and ``warren exec`` compress their data too.
