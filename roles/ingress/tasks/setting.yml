---
# This runs after the host has joined. The cluster rejects the change while a service publishes port 80 or
# 443, because HAProxy must not take over the port. It sends routes and their keys to a node for as long as
# that is an ingress node.
- name: Update the node's ingress setting in the cluster
  warren.core.warren_node:
    context: "{{ warren_cluster_name }}"
    name: "{{ __ingress_node_name }}"
    edge: "{{ __ingress_enabled }}"
  delegate_to: localhost
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: not (ansible_check_mode and ansible_facts.warren_host.member | length == 0)

- name: Start the ingress proxy
  warren.core.warren_units:
    names: [warren-edge.service]
  when:
    - __ingress_enabled
    - "'warren-edge.service' not in ansible_facts.warren_host.running"
    - not ansible_check_mode or ansible_facts.warren_host.edge

- name: Wait for the floating addresses, or remove the former ones
  ansible.builtin.include_tasks: "{{ 'addresses.yml' if __ingress_addresses else 'no_addresses.yml' }}"
  when:
    - __ingress_enabled
    - not ansible_check_mode if __ingress_addresses else __ingress_keepalived_unit in ansible_facts.warren_host.paths

- name: Remove the ingress proxy from a former ingress node
  ansible.builtin.include_tasks: absent.yml
  vars:
    __ingress_keeps_mask: "{{ lookup('warren.core.answers', warren_node_proxies=true).warren_node_proxies }}"
  when: not __ingress_enabled
