---
# This runs after the host has joined. The cluster rejects the change while a service publishes port 80 or
# 443, because HAProxy must not take over the port. It sends routes and their keys to a node for as long as
# that is an ingress node.
- name: Update the node's ingress setting in the cluster
  warren.core.warren_node:
    context: "{{ warren_cluster_name }}"
    name: "{{ ansible_facts.warren_host.member.name | default(warren_node_name | string) }}"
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

- name: Remove the ingress proxy from a former ingress node
  ansible.builtin.include_tasks: absent.yml
  vars:
    __ingress_keeps_mask: "{{ lookup('warren.core.answers', warren_node_proxies=true).warren_node_proxies }}"
  when: not __ingress_enabled
