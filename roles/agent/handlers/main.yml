---
# The first value of each setting is kept for reset.yml. A container cannot load modules.
- name: Apply kernel settings
  ansible.builtin.shell:
    cmd: |
      /sbin/modprobe nf_conntrack
      for setting in net/ipv4/ip_forward net/core/rmem_max net/netfilter/nf_conntrack_tcp_be_liberal; do
        if [ -e /proc/sys/$setting ] && ! grep -qs "^$setting " /etc/warren/kernel-before; then
          echo "$setting $(cat /proc/sys/$setting)" >> /etc/warren/kernel-before
        fi
      done
      /usr/lib/systemd/systemd-sysctl /etc/sysctl.d/60-warren.conf
  changed_when: true
  when: not ansible_check_mode

# One at a time, and each takes part again before the next: two of three managers must always be
# there. The leader is the last, so that the lead moves once.
- name: Find out which manager leads
  warren.core.warren_cluster_info:
    endpoints: [unix:///run/warren/warren.sock]
    stale: true
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
  register: __agent_cluster
  failed_when: false
  when:
    - not ansible_check_mode
    - __agent_restarts_manager
  listen: Restart the manager

- name: Restart a manager that follows
  ansible.builtin.systemd_service:
    name: warren-manager.service
    daemon_reload: true
    state: restarted
  throttle: 1
  when:
    - not ansible_check_mode
    - __agent_restarts_manager
    - not __agent_leads
  listen: Restart the manager

# Locked, it could open no secret when the lead comes to it. From the control node: a passphrase in
# a module's arguments would be in a file of the host for a moment.
- name: Unlock managers that follow
  warren.core.warren_autolock:
    context: "{{ warren_cluster_name }}"
    passphrase: "{{ warren_cluster_unlock_key }}"
  delegate_to: localhost
  throttle: 1
  no_log: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __agent_unlocked
  failed_when: __agent_unlocked.path | default('') == 'unlock key'
  when:
    - not ansible_check_mode
    - __agent_restarts_manager
    - warren_cluster_unlock_key | length > 0
  listen: Restart the manager

- name: Restart the manager that leads
  ansible.builtin.systemd_service:
    name: warren-manager.service
    daemon_reload: true
    state: restarted
  throttle: 1
  when:
    - not ansible_check_mode
    - __agent_restarts_manager
    - __agent_leads
  listen: Restart the manager

- name: Unlock the manager that led
  warren.core.warren_autolock:
    context: "{{ warren_cluster_name }}"
    passphrase: "{{ warren_cluster_unlock_key }}"
  delegate_to: localhost
  throttle: 1
  no_log: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __agent_unlocked
  failed_when: __agent_unlocked.path | default('') == 'unlock key'
  when:
    - not ansible_check_mode
    - __agent_restarts_manager
    - warren_cluster_unlock_key | length > 0
  listen: Restart the manager

# Touches no container.
- name: Restart the worker
  ansible.builtin.systemd_service:
    name: warren-worker.service
    daemon_reload: true
    state: restarted
  when:
    - not ansible_check_mode
    - ansible_facts.warren_host.member | length > 0

# The relay runs only after an IPv6 client has connected. A reload keeps its open connections.
- name: Reload the IPv6 relay
  ansible.builtin.command:
    argv: [systemctl, try-reload-or-restart, warren-relay.service]  # noqa: command-instead-of-module (it would start the unit)
  changed_when: true
  when:
    - not ansible_check_mode
    - ansible_facts.warren_host.member | length > 0
  listen: Restart the worker
