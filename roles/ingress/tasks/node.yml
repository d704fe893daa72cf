---
# Once the host is a node. The cluster refuses while a service publishes port 80 or 443: HAProxy must
# not take it. It also tells the node what routes need, keys too, until it has left the ingress.
- name: Cluster knows whether the node serves requests from outside
  warren.core.warren_node:
    context: "{{ warren_cluster_name }}"
    name: "{{ ansible_facts.warren_host.member.name | default(warren_node_name | string) }}"
    edge: "{{ __ingress_wanted }}"
  delegate_to: localhost
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - __ingress_wanted or ansible_facts.warren_host.edge
    - not (ansible_check_mode and ansible_facts.warren_host.member | length == 0)

- name: Ingress runs
  warren.core.warren_units:
    names: [warren-edge.service]
  when:
    - __ingress_wanted
    - "'warren-edge.service' not in ansible_facts.warren_host.running"
    - not ansible_check_mode or ansible_facts.warren_host.edge

- name: Host no longer serves them
  ansible.builtin.include_tasks: absent.yml
  when: ansible_facts.warren_host.edge and not __ingress_wanted
