---
bugfixes:
  - warren_os_upgrade, upgrade-os.yml - warn if apt or dnf 4 cannot reach a repository. The host passed as up to date.
  - warren_images - a new name no longer gets the wrong image if the bundle also moves that image's old name.
  - warren_recovery - check mode reports the change if ``removed`` lists a new node and the manager is already alone.
  - warren_context - with ``use=false``, the diff no longer shows that the current context stops being current.
  - warren_recovery - check mode fails like a real run if the manager has no log.
  - warren_backup, warren_volume_backup - ``keep`` no longer deletes the new backup if an older one has a later time,
    as after a correction of the clock.
  - warren_images - pin an image of the bundle that the host had already pulled.
  - warren_mesh - the repair of the interface is a change, also in check mode.
  - reset.yml - report a node that an unreachable cluster keeps, and settings that could not be restored.
  - The ``duration`` of a module without a cluster connection, such as ``warren_context``, no longer includes earlier tasks.
