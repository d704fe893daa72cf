---
- name: Prepare the host for the mesh
  ansible.builtin.include_tasks: prepared.yml

- name: Read the mesh state of this host
  warren.core.warren_mesh_member_info:
    endpoint: "{{ ansible_facts.warren_host.address }}"
  register: __mesh_info
  check_mode: false

- name: Read the mesh state of the hosts outside this run
  warren.core.warren_mesh_member_info:
    endpoint: "{{ hostvars[item].warren_mesh_endpoint | default(hostvars[item].ansible_host | default(item)) }}"
  loop: "{{ __mesh_others }}"
  delegate_to: "{{ item }}"
  run_once: true
  # An unreachable host aborts a run_once task unless its errors are ignored as well.
  ignore_unreachable: true
  ignore_errors: true
  failed_when: false
  check_mode: false
  register: __mesh_others_info

- name: Determine the keys and addresses of all hosts in the group
  ansible.builtin.set_fact:
    __mesh_all: >-
      {{ groups[warren_mesh_group] | default([])
         | warren.core.mesh_members(hostvars, network=warren_mesh_network, port=__mesh_default_port) }}
  run_once: true

- name: Validate the mesh configuration
  ansible.builtin.assert:
    that: __mesh_all.problems | length == 0
    fail_msg: "{{ __mesh_all.problems | join('; ') }}"
    quiet: true

- name: Configure the mesh interface and its peers
  warren.core.warren_mesh:
    interface: "{{ warren_wireguard_interface }}"
    driver: "{{ __mesh_driver }}"
    underlay_address: "{{ ansible_facts.warren_host.address }}"
    address: "{{ __mesh_own.address }}"
    network: "{{ warren_mesh_network }}"
    subnet: "{{ warren_mesh_subnet }}"
    listen_port: "{{ warren_mesh_port }}"
    mtu: "{{ warren_mesh_mtu or __mesh_all.mtu }}"
    keepalive: "{{ warren_mesh_keepalive }}"
    peers: "{{ __mesh_peers }}"
  vars:
    ansible_python_interpreter: "{{ __mesh_python }}"
  when: not ansible_check_mode or __mesh_info.agent

- name: Report that the host would join the mesh
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} would join the mesh with address {{ __mesh_own.address }}"
  changed_when: true
  when:
    - ansible_check_mode
    - not __mesh_info.agent

- name: Start the mesh daemon
  warren.core.warren_units:
    names: [warren-mesh.service]
    daemon_reload: "{{ __mesh_unit is changed }}"
  when: not ansible_check_mode or __mesh_info.agent
