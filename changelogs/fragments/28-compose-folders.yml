---
bugfixes:
  - >-
    A writable folder in a Compose file is always a volume, and ``compose up`` fills it once from the folder. A folder with a
    few small files used to become a tmpfs, so the application lost what it wrote.
  - >-
    The volume of ``~/data``, ``$HOME/data`` or ``../data`` in a Compose file has the same name whoever deploys. ``compose up``
    keeps using a volume that has the old name.
breaking_changes:
  - >-
    Changes to a Compose folder that is mounted without ``:ro`` no longer reach the tasks, and a global service cannot mount
    such a folder if it has files. Add ``:ro`` to folders with configuration or code before the next ``compose up``.
