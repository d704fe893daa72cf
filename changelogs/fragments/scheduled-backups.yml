---
major_changes:
  - >-
    Volumes of any driver, the cluster's state and its pushed images can be backed up on a schedule to S3, SFTP and
    other off-site storage, encrypted and incrementally, with restic. Scheduled restore tests prove the backups. See
    ``backup`` of a volume, ``backup_targets``, ``slot_backup``, ``warren_state_backup``, ``warren volume backup``,
    ``snapshots`` and ``restore``, and the modules ``warren_backup_target``, ``warren_snapshot`` and
    ``warren_snapshot_info``.
  - >-
    restore.yml - without a file, the playbook restores the cluster, its pushed images and its volumes from the
    scheduled backups. A restored cluster writes no backups until ``warren cluster take-over``.
