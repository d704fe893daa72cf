---
- name: Reload systemd for the ingress unit
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: not ansible_check_mode
