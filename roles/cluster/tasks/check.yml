---
# The worker knows whether its host has changed since it passed, so a failed check is repeated by the next run.
- name: Check the node with a throwaway task
  when: warren_cluster_check | bool and not ansible_check_mode
  block:
    - name: Run a throwaway task, unless the host is unchanged
      warren.core.warren_node_check:
        context: "{{ __cluster_check_context | default(warren_cluster_name) }}"
        nodes: ["{{ __cluster_node_name }}"]
        skip_unchanged: true
        step_timeout: "{{ warren_cluster_check_timeout }}"
      delegate_to: localhost
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: __cluster_checked
      failed_when: __cluster_checked is failed and __cluster_checked.error | default('') != 'Unsupported'

    - name: Report that the node was not checked
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }} was not checked: {{ __cluster_checked.msg }}"
      when: __cluster_checked.error is defined
