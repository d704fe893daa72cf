---
# Copies volumes while their tasks are quiesced, for backup_volume.yml and backup_stack.yml. The caller sets the
# modules' defaults, which select the volumes, and volumes_of_stack.
- name: Check that the tasks can be quiesced
  warren.core.warren_volume_hold:
    state: checked
  vars: &control_node {ansible_connection: warren.core.control_node}
  register: volumes_checked

- name: Check that the volumes can be backed up
  warren.core.warren_volume_backup:
    volume: "{{ volumes_found[item] }}"
  loop: &names "{{ volumes_found.values() | selectattr('node' if volumes_of_stack else 'name') | map(attribute='name') }}"
  delegate_to: &host "{{ volumes_found[item].node | warren.core.host_of_node(groups, hostvars) }}"
  vars:
    ansible_python_interpreter: &python "{{ volume_host_python | default('/opt/warren/venv/bin/python') }}"
    volumes_found: "{{ volumes_checked.volumes }}"
  check_mode: true
  changed_when: false

- name: Back up the volumes while their tasks are quiesced
  block:
    - name: Quiesce the tasks that use the volumes
      warren.core.warren_volume_hold:
        state: held
      vars: *control_node
      register: volumes_held

    - name: Copy the volumes
      warren.core.warren_volume_backup:
        volume: "{{ volumes_found[item] }}"
      loop: *names
      loop_control:
        break_when: volumes_copied is failed
      delegate_to: *host
      vars:
        ansible_python_interpreter: *python
        volumes_found: "{{ volumes_held.volumes }}"
      register: volumes_copied

    - name: Complete the backup of the stack
      warren.core.warren_stack_backup:
        state: complete
        path: "{{ stack_begun.backup }}"
        copies: "{{ dict(volumes_copied.results | map(attribute='item') | zip(volumes_copied.results)) }}"
      vars: *control_node
      when: volumes_of_stack
      register: stack_result
  always:
    - name: Resume the tasks that use the volumes
      warren.core.warren_volume_hold:
        state: given_back
      vars: *control_node
