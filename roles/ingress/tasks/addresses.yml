---
# The worker starts keepalived once the cluster lists the node as an ingress node.
- name: Wait until each floating address has one holder
  warren.core.warren_node_info:
    context: "{{ warren_cluster_name }}"
  delegate_to: localhost
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __ingress_nodes
  until: __ingress_nodes is not failed and __ingress_unsettled | length == 0
  retries: 25
  delay: 2
  ignore_errors: true  # The next task names the cause.

- name: Check that the floating addresses work
  ansible.builtin.assert:
    that: __ingress_nodes is not failed
    fail_msg: "{{ __ingress_unsettled | join('; ') if __ingress_nodes.nodes is defined else __ingress_nodes.msg }}"
    quiet: true
