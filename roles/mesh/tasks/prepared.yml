---
- name: Copy the bundle
  ansible.builtin.include_role:
    name: warren.core.bundle
    tasks_from: host

- name: Open the mesh port in the host's firewall
  ansible.builtin.include_role:
    name: warren.core.firewall
  vars:
    __mesh_firewall:
      tcp_ports: []
      udp_ports: ["{{ warren_mesh_port }}"]
      edge: false
      mesh_network: ""
      task_networks: []

- name: Install WireGuard and generate the host's key
  ansible.builtin.include_role:
    name: warren.core.wireguard
  vars:
    __wireguard_standalone: true

- name: Install the agent, which provides the mesh daemon
  ansible.builtin.include_role:
    name: warren.core.agent
    tasks_from: install

- name: Install the mesh daemon's systemd unit
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-mesh.service: >-
        {{ lookup('ansible.builtin.template', 'warren-mesh.service.j2') }}
  register: __mesh_unit
