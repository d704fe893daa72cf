---
minor_changes:
  - >-
    The new volume driver ``ceph`` stores volumes in an existing Ceph cluster. If a node fails, its
    tasks start on another node with their data, and the old node is fenced.
  - >-
    A volume driver program can declare that it is ``exclusive``. The writer of such a volume is
    replaced after the loss of its node without ``warren volume release``.
  - A volume driver program also gets ``has_data`` for volumes that are not local.
bugfixes:
  - A worker repeats the unmount of a volume if it fails.
  - The command ``warren volume check-driver`` says why it could not remove a test volume.
