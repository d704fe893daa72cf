---
# A cluster has at most two border nodes, so nodes are turned off before others are turned on.
- name: Apply warren_node_border
  delegate_to: localhost
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __cluster_is_member: "{{ not (ansible_check_mode and (__cluster_joins or __cluster_unreachable)) }}"
  block:
    - name: Turn off a former border node
      warren.core.warren_node:
        context: "{{ warren_cluster_name }}"
        name: "{{ __cluster_node_name }}"
        border: false
      register: __cluster_border_off
      when: __cluster_node_border == 'off' and __cluster_is_member

    # With `serial`, the hosts of later batches have no result yet.
    - name: Note whether check mode has left a former border node on
      ansible.builtin.set_fact:
        __cluster_border_stays: >-
          {{ ansible_play_hosts | map('extract', hostvars, '__cluster_border_off') | select('defined')
             | select('changed') | length > 0 }}
      run_once: true
      when: ansible_check_mode

    - name: Make the node a border node
      warren.core.warren_node:
        context: "{{ warren_cluster_name }}"
        name: "{{ __cluster_node_name }}"
        border: true
      register: __cluster_border_on
      vars:
        __cluster_replaces_border: >-
          {{ ansible_check_mode and __cluster_border_stays and 'border nodes' in __cluster_border_on.msg | default('') }}
      changed_when: __cluster_border_on is changed or __cluster_replaces_border
      failed_when: __cluster_border_on is failed and not __cluster_replaces_border
      when: __cluster_node_border == 'on' and __cluster_is_member
