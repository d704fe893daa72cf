---
minor_changes:
  - restore.yml - ends with what is still missing, such as the data of volumes and pushed images, and the command for
    each item. With ``--check``, it predicts that list. It also accepts ``warren_backup_passphrase_file``.
  - reset.yml, remove-node.yml - keep pushed images unless you set ``warren_reset_images=yes``. A restored cluster
    finds and uses them.
  - warren_files - add the option ``keep``.
bugfixes:
  - Playbook variables that name a file on the control node, such as ``warren_restore_archive``, ``warren_bundle``,
    ``warren_bundle_dir`` and ``join_token_dest``, are relative to the working directory. Some were relative to the
    collection's ``playbooks`` directory.
  - A task that lacks its pushed image starts as soon as the image is pushed again, and commands that wait for a service
    no longer fail because of failures from before the command.
  - replace-node.yml - with ``replace_volumes=yes``, tasks no longer start on empty volumes. They wait until you restore
    or release the volumes.
  - bundle.yml - refuse to replace a directory that contains files that are not part of a bundle. They were deleted.
  - Setting a corrupt secret to the value that it had repairs it. It was reported as unchanged.
  - reset.yml - fail if a rule, route or address cannot be removed, instead of reporting it as removed.
  - Hosts no longer delete other files in ``warren_bundle_host_dir``.
  - reset.yml - keep volumes that a link or ``volumes_dir`` places inside one of Warren's other directories, and fail
    instead of emptying a file system that is mounted inside one.
