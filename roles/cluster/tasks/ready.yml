---
- name: Wait for the node, and report if it was removed
  when: not (ansible_check_mode and (__cluster_joins or __cluster_unreachable))
  block:
    - name: Apply the node's labels and availability, and wait until it is ready
      warren.core.warren_node:
        context: "{{ warren_cluster_name }}"
        name: "{{ __cluster_node_name }}"
        labels: "{{ __cluster_node_labels }}"
        availability: "{{ warren_node_availability | default(omit) }}"
        mesh_keepalive: "{{ warren_node_mesh_keepalive | default(omit) }}"
        border_address: "{{ warren_node_border_address | default(omit) }}"
        wait: true
        wait_timeout: "{{ warren_cluster_wait_timeout }}"
      delegate_to: localhost
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
  rescue:
    - name: Report why the node is not ready
      ansible.builtin.fail:
        msg: >-
          {{ '%s was removed from cluster %s but still has its old state; run reset.yml --limit %s, then retry'
             | format(__cluster_node_name, warren_cluster_name, inventory_hostname)
             if ansible_failed_result.error | default('') == 'NotFound' else ansible_failed_result.msg }}

- name: Configure the border nodes
  ansible.builtin.include_tasks: border.yml
  when: __cluster_node_border != 'unchanged'

- name: Wait for a leader and update the control node's context
  when: not (ansible_check_mode and __cluster_unreachable)
  run_once: true
  delegate_to: localhost
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  block:
    - name: Wait until the cluster has a leader
      warren.core.warren_cluster_info:
        context: "{{ warren_cluster_name }}"
      register: __cluster_now
      until: __cluster_now is succeeded and __cluster_now.cluster.leader | length > 0
      retries: "{{ warren_cluster_wait_timeout }}"
      delay: 1

    - name: Unlock the managers
      warren.core.warren_autolock:
        context: "{{ warren_cluster_name }}"
        passphrase: "{{ warren_cluster_unlock_key }}"
      when: warren_cluster_unlock_key | length > 0

    - name: Store the endpoints of all managers in the context
      warren.core.warren_context:
        name: "{{ warren_cluster_name }}"
        keep_current: true
        endpoints: >-
          {{ __cluster_now.cluster.managers | map(attribute='public_address') | unique
             | map('regex_replace', '$', ':' ~ warren_cluster_api_port) }}
