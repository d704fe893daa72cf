---
minor_changes:
  - "``warren volume release --node NODE --copy ID`` and the option ``copy`` of ``warren_volume`` use a copy that a node
    has found in place of a volume's missing data."
  - Volumes have the keys ``data_missing``, ``copies``, ``node_left`` and ``held`` in the CLI, the modules and REST.
  - A volume backup or restore with ``stop`` holds the volume instead of scaling its services to zero. It stops only the
    volume's own slot, works for global and autoscaled services, and is not disturbed by an apply.
  - The tasks of a killed volume backup or restore start again after ``volume_hold_timeout``, or with
    ``warren volume resume``.
  - Driver programs get ``has_data`` for a local volume that has been mounted before, and must not create it again.
  - The worker's unit requires the file system of ``/var/lib/warren-volumes``.
bugfixes:
  - A local volume that has held data is no longer created again, empty, when its disk is not mounted, its host is new,
    or a cluster backup is older than its move. Its tasks wait and name the ways out. This includes existing volumes.
  - A backup or restore of a per-slot volume no longer leaves the service at zero replicas.
  - Replacing a volume's labels no longer deletes the replica count of a service that a backup has scaled to zero.
  - "``warren volume release --node`` and ``restore-volume.yml`` assign a volume to a reinstalled node of the same name."
  - A volume whose directory is a symbolic link cannot be deleted. The error now says so, instead of ``None``.
