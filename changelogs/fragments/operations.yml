---
minor_changes:
  - >-
    ``warren upgrade``, ``warren backup`` and ``warren restore`` run the playbooks of the same names with the inventory
    of ``warren init``. ``--stack`` and ``--volume`` select a stack or a volume. ``warren restore FILE HOST`` restores a
    cluster onto a new host without an inventory.
  - warren_backup - ``name`` chooses the name of the file. In ``backup.yml``, it is ``warren_backup_name``.
  - >-
    ``warren playbook NAME`` runs any playbook with the inventory of ``warren init``, and ``warren examples`` copies the
    files that the documentation uses. The examples in the documentation no longer need a checkout.
