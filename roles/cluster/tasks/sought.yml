---
# Checks whether a cluster exists and whether the hosts in this run can be its nodes, before anything is
# changed.
- name: Count the hosts that are and are not cluster members
  ansible.builtin.set_fact:
    __cluster_counts:
      members: "{{ __cluster_play_hosts.members | length }}"
      bare: "{{ __cluster_play_hosts.bare | length }}"
  run_once: true

- name: List the nodes if the cluster is reachable
  warren.core.warren_node_info:
    context: "{{ warren_cluster_name }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_known
  failed_when: false
  when: __cluster_counts.bare > 0

- name: Check the managers for an existing cluster
  ansible.builtin.include_tasks: query_managers.yml
  run_once: true
  when:
    - __cluster_counts.members == 0
    - __cluster_known.nodes is not defined

- name: Check that every host has a unique node name
  ansible.builtin.assert:
    that: __cluster_names.problems | length == 0
    fail_msg: "{{ __cluster_names.problems | join('\n') }}"
    success_msg: "{{ __cluster_names.notes | join('\n') }}"
    quiet: "{{ __cluster_names.notes | length == 0 }}"
  run_once: true
  vars:
    __cluster_names: >-
      {{ ansible_play_hosts | warren.core.hosts_as_nodes(hostvars, warren_cluster_name,
                                                         __cluster_known.nodes | default([])) }}

- name: Check that the networks have room for the new hosts
  ansible.builtin.assert:
    that: __cluster_room.problems | length == 0
    fail_msg: "{{ __cluster_room.problems | join('\n') }}"
    success_msg: "{{ __cluster_room.notes | join('\n') }}"
    quiet: "{{ __cluster_room.notes | length == 0 }}"
  run_once: true
  vars:
    __cluster_room: >-
      {{ ansible_play_hosts | warren.core.room_for_hosts(
           hostvars,
           task_networks=[warren_cluster_task_network] + __cluster_options.warren_cluster_extra_task_networks,
           task_subnet_prefix=warren_cluster_task_subnet_prefix,
           mesh_network=warren_cluster_mesh_network,
           nodes=__cluster_known.nodes | default([])) }}
