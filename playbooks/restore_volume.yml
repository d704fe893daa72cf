---
# Restores a backup into an existing or new local volume. The backup is verified first, and the volume is
# unchanged until all data is on the node's disk. Then the volume's previous contents are deleted. See
# docs/storage/volumes.md.
#
#   ansible-playbook -i inventory/mine restore-volume.yml \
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
    volume_host: "{{ volume_target | warren.core.host_of_node(groups, hostvars) }}"
    volume_host_python: /opt/warren/venv/bin/python
    volume_host_config: /etc/warren/warren.toml
    volume_answers: >-
      {{ lookup('warren.core.answers', volume_quiesce='none', volume_move=false,
                volume_stop_timeout=120, volume_hold_timeout=900,
                volume_wait_timeout=300) }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
    warren.core.warren_volume_hold:
      name: "{{ volume_name }}"
      quiesce: "{{ volume_answers.volume_quiesce }}"
      exclusive: true
      stop_timeout: "{{ volume_answers.volume_stop_timeout }}"
      hold_timeout: "{{ volume_answers.volume_hold_timeout }}"
      wait_timeout: "{{ volume_answers.volume_wait_timeout }}"
    warren.core.warren_volume_restore:
      src: "{{ volume_archive }}"
      passphrase: "{{ warren_backup_passphrase | default(omit, true) }}"
      passphrase_file: "{{ warren_backup_passphrase_file | default(omit, true) }}"
      config: "{{ volume_host_config }}"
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

    - name: Verify the backup and the connection to the target node
      warren.core.warren_volume_restore:
        volume:
          name: "{{ volume_name }}"
          node: "{{ volume_target }}"
          directory: "{{ volume_name }}.{{ volume_here.id | default('') }}"
      delegate_to: "{{ volume_host }}"
      vars: {ansible_python_interpreter: "{{ volume_host_python }}"}
      check_mode: true
      changed_when: false
      register: volume_planned

    - name: Create the volume
      warren.core.warren_volume:
        name: "{{ volume_name }}"
        node: "{{ volume_target }}"
      vars: {ansible_connection: warren.core.control_node}
      when: not volume_found.exists

    - name: Restore the backup into the volume
      when: volume_found.exists or not ansible_check_mode
      block:
        - name: Check that the volume's tasks can be quiesced
          warren.core.warren_volume_hold:
            state: checked
          vars: {ansible_connection: warren.core.control_node}
          register: volume_checked

        - name: Restore the volume while no task is using it
          block:
            - name: Quiesce the tasks that use the volume
              warren.core.warren_volume_hold:
                state: held
              vars: {ansible_connection: warren.core.control_node}

            - name: Replace the volume's contents with the backup
              warren.core.warren_volume_restore:
                volume: "{{ volume_checked.volume | combine({'node': volume_target}) }}"
              delegate_to: "{{ volume_host }}"
              vars: {ansible_python_interpreter: "{{ volume_host_python }}"}

            - name: Assign the volume to the target node
              warren.core.warren_volume:
                name: "{{ volume_name }}"
                state: released
                node: "{{ volume_target }}"
              vars: {ansible_connection: warren.core.control_node}
              when: (volume_moves or volume_here.node_left | default(false)) and not ansible_check_mode
          always:
            - name: Resume the tasks that use the volume
              warren.core.warren_volume_hold:
                state: given_back
              vars: {ansible_connection: warren.core.control_node}

    - name: Show the restore details
      ansible.builtin.debug:
        msg:
          volume: "{{ volume_name }} on {{ volume_target }}"
          replaced: "{{ volume_planned.replaced }}"
          backup: "{{ volume_planned.backup }}"
