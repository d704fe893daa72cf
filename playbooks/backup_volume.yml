---
# Backs up a local volume to an encrypted file on the control node. The tasks that use the volume are quiesced
# during the copy and resumed afterwards, even if the backup fails. See docs/storage/volumes.md.
#
#   WARREN_BACKUP_PASSPHRASE=… warren playbook backup-volume \
#     -e volume_name=pg-data -e volume_dest=/srv/backups
#
# With --check, the playbook shows what it would do and checks that this is possible.
#
# Variables (set them as extra variables or in an AWX survey):
#   volume_name                    volume to back up
#   volume_dest                    existing directory to store backups in
#   volume_keep                    number of backups of this volume to keep; older ones are deleted, and 0 keeps
#                                  all (default: 7)
#   volume_quiesce                 stop: stop the tasks that use the volume during the copy;
#                                  exec: keep the tasks running, and run volume_before and volume_after in them;
#                                  none: copy the live volume, which may be inconsistent (default: stop)
#   volume_before, volume_after    commands for exec, as argument lists; volume_after also runs after a failure,
#                                  including a failure of volume_before
#   volume_command_timeout         seconds to wait for each command (default: 300)
#   volume_stop_timeout            seconds to wait for tasks to stop (default: 120)
#   volume_hold_timeout            seconds without a copy in progress after which stopped tasks start again,
#                                  in case the run is killed; 0 means never (default: 900)
#   volume_wait_timeout            seconds to wait for services to run again (default: 300)
#   warren_backup_passphrase       passphrase of the backup (default: $WARREN_BACKUP_PASSPHRASE)
#   warren_backup_passphrase_file  file that contains the passphrase, as an alternative
#   warren_context                 context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then
#                                  the inventory's warren_cluster_name, then the current context)
#
# The volume's node must be in the inventory, as a host whose warren_node_name (by default, its inventory
# name) is the node's name. If the run is killed, `warren volume resume` starts the tasks at once.
- name: Back up a volume
  hosts: localhost
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    volume_answers: >-
      {{ lookup('warren.core.answers', volume_quiesce='stop', volume_before=[], volume_after=[],
                volume_command_timeout=300, volume_stop_timeout=120, volume_hold_timeout=900,
                volume_wait_timeout=300, volume_keep=7) }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
    warren.core.warren_volume_hold:
      name: "{{ volume_name }}"
      quiesce: "{{ volume_answers.volume_quiesce }}"
      before: "{{ volume_answers.volume_before }}"
      after: "{{ volume_answers.volume_after }}"
      command_timeout: "{{ volume_answers.volume_command_timeout }}"
      stop_timeout: "{{ volume_answers.volume_stop_timeout }}"
      hold_timeout: "{{ volume_answers.volume_hold_timeout }}"
      wait_timeout: "{{ volume_answers.volume_wait_timeout }}"
    warren.core.warren_volume_backup:
      quiesce: "{{ volume_answers.volume_quiesce }}"
      dest: "{{ volume_dest }}"
      keep: "{{ volume_answers.volume_keep }}"
      passphrase: "{{ warren_backup_passphrase | default(omit, true) }}"
      passphrase_file: "{{ warren_backup_passphrase_file | default(omit, true) }}"
      config: "{{ volume_host_config | default(omit) }}"
  tasks:
    - name: Back up the volume
      ansible.builtin.import_tasks: tasks/backup_volumes.yml
      vars: {volumes_of_stack: false}

    - name: Show the backup details
      ansible.builtin.debug:
        msg:
          file: "{{ volume_result.file }}"
          backup: "{{ volume_result.backup }}"
          changed_while_read: "{{ volume_result.changed_while_read }}"
          output: "{{ volumes_held.output }}"
          removed: "{{ volume_result.pruned }}"
      vars:
        volume_result: "{{ volumes_copied.results | first }}"
