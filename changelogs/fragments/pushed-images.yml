---
major_changes:
  - >-
    A cluster can store images itself, without a registry. ``warren image push``, ``ls`` and ``rm`` and the module
    ``warren_image`` send only the missing layers of a local image or archive, and the cluster keeps two copies. See
    ``docs/pushing-images.md``.
