---
# Restores a backup into an existing or new local volume. The backup is verified first, and the volume is
# unchanged until all data is on the node's disk. Then the volume's previous contents are deleted. See
# docs/storage/volumes.md.
#
#   warren playbook restore-volume \
#     -e volume_name=pg-data -e volume_archive=/srv/backups/pg-data-….volume -e volume_quiesce=stop
#
# With --check, the playbook shows what it would do and checks that this is possible.
#
# Variables (set them as extra variables or in an AWX survey):
#   volume_name                    volume to restore into; it can differ from the one that was backed up
#   volume_archive                 backup file on the control node
#   volume_node                    node to restore on; required if the volume is new or has no node
#   volume_move                    if yes, move the volume to volume_node if it is on another node; the old data
#                                  stays on that node's disk
#   volume_quiesce                 none: fail if a task is using the volume;
#                                  stop: stop the tasks that use the volume during the restore (default: none)
#   volume_stop_timeout            seconds to wait for tasks to stop (default: 120)
#   volume_hold_timeout            seconds without a copy in progress after which stopped tasks start again,
#                                  in case the run is killed; 0 means never (default: 900)
#   volume_wait_timeout            seconds to wait for services to run again (default: 300)
#   warren_backup_passphrase       passphrase of the backup (default: $WARREN_BACKUP_PASSPHRASE)
#   warren_backup_passphrase_file  file that contains the passphrase, as an alternative
#   warren_context                 context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then
#                                  the inventory's warren_cluster_name, then the current context)
#
# The target node must be in the inventory, as a host whose warren_node_name (by default, its inventory name)
# is the node's name. If the run is killed, `warren volume resume` starts the tasks at once.
- name: Restore a volume
  hosts: localhost
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    volume_here: "{{ volume_found.volumes | first | default({}) }}"
    volume_there: "{{ volume_here.node | default('') }}"
    volume_target: "{{ volume_node | default(volume_there, true) }}"
    volume_moves: "{{ volume_found.exists and volume_target != volume_there }}"
    volume_answers: >-
      {{ lookup('warren.core.answers', volume_quiesce='none', volume_move=false,
                volume_stop_timeout=120, volume_hold_timeout=900,
                volume_wait_timeout=300) }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
    warren.core.warren_volume_hold:
      quiesce: "{{ volume_answers.volume_quiesce }}"
      exclusive: true
      stop_timeout: "{{ volume_answers.volume_stop_timeout }}"
      hold_timeout: "{{ volume_answers.volume_hold_timeout }}"
      wait_timeout: "{{ volume_answers.volume_wait_timeout }}"
    warren.core.warren_volume_restore:
      passphrase: "{{ warren_backup_passphrase | default(omit, true) }}"
      passphrase_file: "{{ warren_backup_passphrase_file | default(omit, true) }}"
      config: "{{ volume_host_config | default(omit) }}"
  tasks:
    - name: Look up the volume
      warren.core.warren_volume_info:
        name: "{{ volume_name }}"
      vars: {ansible_connection: warren.core.control_node}
      register: volume_found

    - name: Check the target node
      ansible.builtin.assert:
        that:
          - volume_target | length > 0
          - not volume_moves or volume_there | length == 0 or volume_answers.volume_move
        fail_msg: >-
          {{ 'volume ' ~ volume_name ~ ' is on ' ~ volume_there ~ '; to move it to ' ~ volume_target
             ~ ' and abandon its current data, add -e volume_move=yes'
             if volume_there else
             'volume ' ~ volume_name ~ ' is not assigned to a node; choose one with -e volume_node=…' }}
        quiet: true

    - name: Restore the volume
      ansible.builtin.import_tasks: tasks/restore_volumes.yml
      vars:
        volumes_wanted:
          - name: "{{ volume_name }}"
            src: "{{ volume_archive }}"
            node: "{{ volume_target }}"
            creates: "{{ not volume_found.exists }}"
            assigns: "{{ volume_moves or volume_here.node_left | default(false) }}"

    - name: Show the restore details
      ansible.builtin.debug:
        msg:
          volume: "{{ volume_name }} on {{ volume_target }}"
          replaced: "{{ volumes_verified.results[0].replaced }}"
          backup: "{{ volumes_verified.results[0].backup }}"
