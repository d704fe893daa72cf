---
minor_changes:
  - >-
    ``backup-stack.yml`` (``warren backup --stack``) backs up all volumes of a stack or Compose project from one moment,
    with one outage. ``restore-stack.yml`` (``warren restore --stack``) restores them together, also on a cluster where
    the stack is not deployed.
  - >-
    warren_volume_hold - ``names`` holds several volumes together. The result ``output`` is the new name of ``said``,
    which is still returned. The summary of ``backup-volume.yml`` shows ``output`` instead of ``said``.
  - The new guide "One server in production" covers backups, updates and recovery for a Compose project.
bugfixes:
  - >-
    ``backup-volume.yml`` and ``restore-volume.yml`` resume the volume's tasks if the SSH connection to its node is lost.
    The tasks used to stay stopped.
  - >-
    ``restore-volume.yml`` no longer fails after a successful restore because a service still lacks its pushed image. It
    warns about that service instead.
