---
- name: Gather host facts for the mesh
  warren.core.warren_preflight:
    advertise_address: "{{ warren_mesh_endpoint }}"
    udp_ports: ["{{ warren_mesh_port }}"]
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  register: __mesh_answer

- name: Check that the host is not a cluster node
  ansible.builtin.assert:
    that: ansible_facts.warren_host.member | length == 0
    fail_msg: >-
      cannot manage a standalone mesh on {{ inventory_hostname }}: it is a node of cluster
      {{ ansible_facts.warren_host.member.cluster | default('') }}, which has its own mesh
    quiet: true

- name: Remove the host from the mesh
  ansible.builtin.include_tasks: absent.yml
  when: warren_mesh_state == 'absent'

- name: Add the host to the mesh
  ansible.builtin.include_tasks: present.yml
  vars: {__preflight_answer: "{{ __mesh_answer }}"}
  when: warren_mesh_state == 'present'
