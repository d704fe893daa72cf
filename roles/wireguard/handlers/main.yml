---
# This briefly interrupts the mesh: the interface is recreated, and the worker configures it again.
- name: Restart userspace WireGuard
  ansible.builtin.systemd_service:
    name: warren-wireguard.service
    daemon_reload: true
    state: restarted
  when:
    - not ansible_check_mode
    - ansible_facts.warren_host.member | length > 0

- name: Restart userspace WireGuard for links
  ansible.builtin.systemd_service:
    name: warren-border.service
    daemon_reload: true
    state: restarted
  when:
    - not ansible_check_mode
    - ansible_facts.warren_host.border
