---
# Restores volumes from their backups, for restore_volume.yml and restore_stack.yml. The caller sets the modules'
# defaults and volumes_wanted, whose entries are like those that warren_stack_restore_info returns.
#
# One volume is replaced atomically. Several are first all unpacked on their nodes. From the first replacement to the
# last, their hold outlasts any failure, so that no task gets a mixture of old and restored volumes.
- name: Restore the volumes
  vars:
    volumes_existing: "{{ volumes_wanted | rejectattr('creates') | map(attribute='name') }}"
    volumes_restored: "{{ volumes_wanted | rejectattr('creates') if ansible_check_mode else volumes_wanted }}"
    volumes_names: "{{ volumes_restored | map(attribute='name') }}"
    volumes_staged: "{{ volumes_wanted | length > 1 }}"
  block:
    - name: Check that the tasks can be quiesced
      warren.core.warren_volume_hold:
        names: "{{ volumes_existing }}"
        state: checked
      vars: &control_node {ansible_connection: warren.core.control_node}
      register: volumes_checked

    - name: Verify the backups and the connections to the nodes
      warren.core.warren_volume_restore:
        volume:
          name: "{{ item.name }}"
          node: "{{ item.node }}"
          directory: "{{ item.name }}.{{ volumes_checked.volumes[item.name].id | default('') }}"
        src: "{{ item.src }}"
        phase: "{{ 'stage' if volumes_staged else 'all' }}"
      loop: "{{ volumes_wanted }}"
      loop_control: &labeled {label: "{{ item.name }}"}
      delegate_to: &host "{{ item.node | warren.core.host_of_node(groups, hostvars) }}"
      vars: &node
        ansible_python_interpreter: "{{ volume_host_python | default('/opt/warren/venv/bin/python') }}"
      check_mode: true
      changed_when: false
      register: volumes_verified

    - name: Create the volumes that do not exist
      warren.core.warren_volume:
        name: "{{ item.name }}"
        node: "{{ item.node }}"
        uid: "{{ item.uid | default(omit) }}"
        gid: "{{ item.gid | default(omit) }}"
        mode: "{{ item.mode | default(omit) }}"
        shared: "{{ item.shared | default(omit) }}"
        labels: "{{ item.labels | default(omit) }}"
      loop: "{{ volumes_wanted | selectattr('creates') }}"
      loop_control: *labeled
      vars: *control_node

    - name: Restore the volumes while no task is using them
      block:
        - name: Quiesce the tasks that use the volumes
          warren.core.warren_volume_hold:
            names: "{{ volumes_names }}"
            state: held
          vars: *control_node
          register: volumes_held

        - name: Unpack the backups on the nodes
          warren.core.warren_volume_restore:
            volume: &volume "{{ volumes_held.volumes[item.name] | combine({'node': item.node}) }}"
            src: "{{ item.src }}"
            phase: "{{ 'stage' if volumes_staged else 'all' }}"
          loop: "{{ volumes_restored }}"
          loop_control:
            label: "{{ item.name }}"
            break_when: volumes_unpacked is failed
          delegate_to: *host
          vars: *node
          register: volumes_unpacked

        - name: Keep the tasks stopped until all volumes are replaced
          warren.core.warren_volume_hold:
            names: "{{ volumes_names }}"
            state: restoring
          vars: *control_node
          when: volumes_staged

        - name: Replace the volumes with the unpacked data
          warren.core.warren_volume_restore:
            volume: *volume
            src: "{{ item.src }}"
            phase: commit
          loop: "{{ volumes_restored if volumes_staged else [] }}"
          loop_control: *labeled
          delegate_to: *host
          vars: *node

        - name: Assign the volumes to their new nodes
          warren.core.warren_volume:
            name: "{{ item.name }}"
            state: released
            node: "{{ item.node }}"
          loop: "{{ [] if ansible_check_mode else volumes_wanted | selectattr('assigns') }}"
          loop_control: *labeled
          vars: *control_node

        - name: Start the tasks with the restored volumes
          warren.core.warren_volume_hold:
            names: "{{ volumes_names }}"
            state: restored
          vars: *control_node
          register: volumes_started
      always:
        - name: Resume the tasks after a failure, unless some volumes may have been replaced
          warren.core.warren_volume_hold:
            names: "{{ volumes_names }}"
            state: given_back
          vars: *control_node
          when: volumes_started is not defined or volumes_started is failed

        - name: Delete the unpacked data after a failure
          warren.core.warren_volume_restore:
            volume: *volume
            src: "{{ item.src }}"
            phase: discard
          loop: "{{ volumes_restored if volumes_staged and volumes_unpacked is defined else [] }}"
          loop_control: *labeled
          delegate_to: *host
          vars: *node
          when: volumes_started is not defined
