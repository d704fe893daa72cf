---
# Backs up all volumes of a stack or Compose project, from one moment, to encrypted files on the control node. The
# tasks that use them are stopped during the copy and started afterwards, even if the backup fails. See
# docs/operate/backup.md.
#
#   WARREN_BACKUP_PASSPHRASE=… warren playbook backup-stack \
#     -e stack=shop -e stack_dest=/srv/backups
#
# With --check, the playbook shows what it would do and checks that this is possible.
#
# Variables (set them as extra variables or in an AWX survey):
#   stack                          stack or Compose project to back up
#   stack_dest                     existing directory to store backups in
#   stack_keep                     number of backups of this stack to keep; older ones are deleted, and 0 keeps
#                                  all (default: 7)
#   stack_exclude                  volumes to leave out, such as caches and NFS volumes
#   stack_stop_timeout             seconds to wait for tasks to stop (default: 120)
#   stack_hold_timeout             seconds without a copy in progress after which stopped tasks start again,
#                                  in case the run is killed; 0 means never (default: 300)
#   stack_wait_timeout             seconds to wait for services to run again (default: 300)
#   warren_backup_passphrase       passphrase of the backup (default: $WARREN_BACKUP_PASSPHRASE)
#   warren_backup_passphrase_file  file that contains the passphrase, as an alternative
#   warren_context                 context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then
#                                  the inventory's warren_cluster_name, then the current context)
#
# The volumes' nodes must be in the inventory. If the run is killed, `warren volume resume` with any of the volumes
# starts the tasks at once.
- name: Back up a stack
  hosts: localhost
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    stack_answers: >-
      {{ lookup('warren.core.answers', stack_keep=7, stack_exclude=[], stack_stop_timeout=120,
                stack_hold_timeout=300, stack_wait_timeout=300) }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
    warren.core.warren_stack_backup:
      name: "{{ stack }}"
      exclude: "{{ stack_answers.stack_exclude }}"
      keep: "{{ stack_answers.stack_keep }}"
    warren.core.warren_volume_hold:
      names: "{{ stack_begun.volumes }}"
      group: "{{ stack }}"
      stop_timeout: "{{ stack_answers.stack_stop_timeout }}"
      hold_timeout: "{{ stack_answers.stack_hold_timeout }}"
      wait_timeout: "{{ stack_answers.stack_wait_timeout }}"
    warren.core.warren_volume_backup:
      quiesce: stop
      skip_unused: true
      dest: "{{ stack_begun.partial }}"
      passphrase: "{{ warren_backup_passphrase | default(omit, true) }}"
      passphrase_file: "{{ warren_backup_passphrase_file | default(omit, true) }}"
      config: "{{ volume_host_config | default(omit) }}"
  tasks:
    - name: Find the stack's volumes
      warren.core.warren_stack_backup:
        state: begun
        path: "{{ stack_dest | expanduser | realpath }}"
      vars: {ansible_connection: warren.core.control_node}
      register: stack_begun

    - name: Back up the volumes, or leave nothing behind
      block:
        - name: Back up the volumes
          ansible.builtin.import_tasks: tasks/backup_volumes.yml
          vars: {volumes_of_stack: true}
      always:
        - name: Delete the backup if it is incomplete
          warren.core.warren_stack_backup:
            state: discarded
            path: "{{ stack_begun.backup }}"
          vars: {ansible_connection: warren.core.control_node}

    - name: Show the backup details
      ansible.builtin.debug:
        msg:
          backup: "{{ stack_result.backup }}"
          volumes: "{{ stack_result.volumes }}"
          removed: "{{ stack_result.pruned }}"
