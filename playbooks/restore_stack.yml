---
# Restores all volumes of a stack or Compose project from one backup. No volume changes until all of them are verified
# and on their nodes' disks. Then their previous contents are deleted. The tasks that use them are stopped meanwhile.
# See docs/operate/backup.md.
#
#   warren playbook restore-stack \
#     -e stack=shop -e stack_archive=/srv/backups/shop-….stack
#
# A volume that is only in the backup is created, and one that is only in the stack keeps its data. The stack need not
# be deployed. With --check, the playbook shows what it would do and checks that this is possible.
#
# Variables (set them as extra variables or in an AWX survey):
#   stack                          stack or Compose project to restore
#   stack_archive                  backup on the control node, which is a directory
#   stack_node                     node for the volumes that do not exist or are not on a ready node (default: the
#                                  node that had them, or else the only one)
#   stack_stop_timeout             seconds to wait for tasks to stop (default: 120)
#   stack_hold_timeout             seconds without a copy in progress after which stopped tasks start again,
#                                  in case the run is killed; 0 means never (default: 300)
#   stack_wait_timeout             seconds to wait for services to run again (default: 300)
#   warren_backup_passphrase       passphrase of the backup (default: $WARREN_BACKUP_PASSPHRASE)
#   warren_backup_passphrase_file  file that contains the passphrase, as an alternative
#   warren_context                 context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then
#                                  the inventory's warren_cluster_name, then the current context)
#
# The nodes must be in the inventory. If the run ends after it has begun to replace volumes, the tasks stay stopped
# until you run it again.
- name: Restore a stack
  hosts: localhost
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    stack_answers: >-
      {{ lookup('warren.core.answers', stack_node='', stack_stop_timeout=120, stack_hold_timeout=300,
                stack_wait_timeout=300) }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
    warren.core.warren_volume_hold:
      group: "{{ stack }}"
      exclusive: true
      stop_timeout: "{{ stack_answers.stack_stop_timeout }}"
      hold_timeout: "{{ stack_answers.stack_hold_timeout }}"
      wait_timeout: "{{ stack_answers.stack_wait_timeout }}"
    warren.core.warren_volume_restore:
      passphrase: "{{ warren_backup_passphrase | default(omit, true) }}"
      passphrase_file: "{{ warren_backup_passphrase_file | default(omit, true) }}"
      config: "{{ volume_host_config | default(omit) }}"
  tasks:
    - name: Compare the backup with the stack
      warren.core.warren_stack_restore_info:
        name: "{{ stack }}"
        src: "{{ stack_archive | expanduser | realpath }}"
        node: "{{ stack_answers.stack_node }}"
      vars: {ansible_connection: warren.core.control_node}
      register: stack_plan

    - name: Restore the volumes
      ansible.builtin.import_tasks: tasks/restore_volumes.yml
      vars:
        volumes_wanted: "{{ stack_plan.volumes }}"

    - name: Show the restore details
      ansible.builtin.debug:
        msg:
          created_at: "{{ stack_plan.created_at }}"
          volumes: "{{ stack_plan.volumes | map(attribute='name') | zip(stack_nodes) | map('join', ' on ') }}"
          not_in_backup: "{{ stack_plan.kept }}"
      vars:
        stack_nodes: "{{ stack_plan.volumes | map(attribute='node') }}"
