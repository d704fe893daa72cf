---
minor_changes:
  - >-
    ``warren cp`` copies files and directories into and out of tasks and volumes. The image needs neither ``tar`` nor a
    shell, and no task has to mount the volume.
  - warren_copy - copies directories, and has the options ``volume``, ``node`` and ``user``.
  - >-
    ``warren exec --user``, the option ``user`` of ``warren_exec`` and of the REST API's ``exec``, and
    ``ansible_warren_user`` for the connection ``warren.core.task`` run a command as another user.
