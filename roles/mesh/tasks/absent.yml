---
- name: Stop the mesh daemons
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: [warren-mesh.service, warren-wireguard.service]
  register: __mesh_stopped
  failed_when:
    - __mesh_stopped is failed
    - "'Could not find the requested service' not in __mesh_stopped.msg"

- name: Delete the mesh interface
  ansible.builtin.command:
    argv: [ip, link, delete, "{{ warren_wireguard_interface }}"]
    removes: "/sys/class/net/{{ warren_wireguard_interface }}"
  environment: "{{ ansible_facts.warren_host.runtime.environment }}"

- name: Close the mesh port in the host's firewall
  ansible.builtin.include_role:
    name: warren.core.firewall
    tasks_from: absent

- name: Remove the mesh files, including the private key
  warren.core.warren_files:
    absent:
      - /etc/systemd/system/warren-mesh.service
      - /etc/systemd/system/warren-wireguard.service
      - /etc/warren/mesh.json
      - /var/lib/warren/mesh.key
  notify: Reload systemd after removing the mesh units
