---
# Managers restart one at a time, and each rejoins before the next one stops, to preserve the quorum. Those
# without a leader restart first, because the change may repair them. The leader restarts last, so that
# leadership changes only once.
- name: Find the current leader
  warren.core.warren_cluster_info:
    endpoints: [unix:///run/warren/warren.sock]
    stale: true
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
  register: __agent_cluster
  failed_when: false
  when: __agent_restarts_manager
  listen: Restart the manager

- name: Record the managers that have not failed
  ansible.builtin.set_fact:
    __agent_managers_before: "{{ __agent_live_managers }}"
  listen: Restart the manager

# Ansible runs includes with different loop items one after another. With `throttle`, a host would not see that
# the previous one has failed.
- name: Restart the managers that have no leader
  ansible.builtin.include_tasks: restart_manager.yml
  loop: ["{{ inventory_hostname }}"]
  when:
    - __agent_restarts_manager
    - __agent_leader == ''
  listen: Restart the manager

- name: Restart the followers
  ansible.builtin.include_tasks: restart_manager.yml
  loop: ["{{ inventory_hostname }}"]
  when:
    - __agent_restarts_manager
    - __agent_leader not in ['', __agent_name]
  listen: Restart the manager

- name: Restart the leader
  ansible.builtin.include_tasks: restart_manager.yml
  loop: ["{{ inventory_hostname }}"]
  when:
    - __agent_restarts_manager
    - __agent_leader == __agent_name
  listen: Restart the manager

# Restarting the worker does not affect containers.
- name: Restart the worker
  ansible.builtin.systemd_service:
    name: warren-worker.service
    state: restarted
  when: "'warren-worker.service' in __agent_outdated"

# The relay runs only after an IPv6 client has connected. A reload keeps its open connections.
- name: Reload the IPv6 relay
  ansible.builtin.command:
    argv: [systemctl, try-reload-or-restart, warren-relay.service]  # noqa: command-instead-of-module (it would start the unit)
  changed_when: true
  when: "'warren-worker.service' in __agent_outdated"
  listen: Restart the worker
