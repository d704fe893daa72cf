---
- name: It is meant
  ansible.builtin.assert:
    that: warren_reset_confirm | string | lower in ['yes', 'true']
    fail_msg: >-
      this removes Warren, its state and all tasks from {{ ansible_play_hosts_all | join(', ') }};
      to do so, add -e warren_reset_confirm=yes
    quiet: true
  run_once: true

# The cluster knows a host by its id, whatever the inventory says of it now, and whoever has its name.
- name: Host says which node it is
  warren.core.warren_preflight:
    foreign_firewalls: ignore
  register: __reset_answer
  failed_when: false

- name: Daemons are stopped
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: [warren-worker.service, warren-manager.service, warren-relay.socket]
  register: __reset_stopped
  failed_when:
    - __reset_stopped is failed
    - "'Could not find the requested service' not in __reset_stopped.msg"

- name: Requests from outside are not served
  ansible.builtin.include_role:
    name: warren.core.ingress
    tasks_from: absent

# What the cluster thinks of a host that is gone must not wait for the host. Without the cluster's
# answer, the host is reset all the same, and shows there as down.
- name: Cluster forgets the node
  warren.core.warren_node:
    context: "{{ warren_cluster_name }}"
    name: >-
      {{ __reset_answer.ansible_facts.warren_host.member.node_id | default(warren_node_name | string) }}
    state: absent
    force: true
  delegate_to: localhost
  throttle: 1
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __reset_forgotten
  failed_when:
    - __reset_forgotten is failed
    - __reset_forgotten.error | default('') not in __reset_no_answer
  when: __reset_staying | length > 0

- name: Tasks are stopped and removed
  ansible.builtin.script:
    cmd: remove_tasks.py
    executable: /opt/warren/venv/bin/python
    removes: /var/lib/warren/node.json
  when: not ansible_check_mode

- name: Mesh in user space is stopped
  ansible.builtin.systemd_service:
    name: warren-wireguard.service
    state: stopped
    enabled: false
  register: __reset_stopped
  failed_when:
    - __reset_stopped is failed
    - "'Could not find the requested service' not in __reset_stopped.msg"

- name: Names of services are not asked for
  ansible.builtin.import_tasks: names.yml

- name: Mesh interface is gone
  ansible.builtin.command:
    argv: [ip, link, delete, "{{ warren_wireguard_interface }}"]
    removes: "/sys/class/net/{{ warren_wireguard_interface }}"

# Routes and the address bear marks of their own: drivers/netlink.py and drivers/balancer/route.py set
# them. One route refuses what no task of this host has, and so outlives the mesh interface.
- name: Rules of services, and all routes of the cluster, are gone
  ansible.builtin.shell:
    cmd: |
      for table in "ip warren" "ip warren_guard" "inet warren_ipv6"; do
        if nft list table $table > /dev/null 2>&1; then
          nft delete table $table
          echo removed
        fi
      done
      for protocol in 87 88; do
        if [ -n "$(ip -4 route show proto $protocol)" ]; then
          ip -4 route flush proto $protocol
          echo removed
        fi
      done
      for label in lo:warren lo:warren6; do
        if [ -n "$(ip -4 addr show dev lo label $label)" ]; then
          ip -4 addr flush dev lo label $label
          echo removed
        fi
      done
  register: __reset_rules
  changed_when: "'removed' in __reset_rules.stdout"

- name: Containerd and the kernel have the settings of before
  ansible.builtin.import_tasks: settings.yml

- name: Files are gone
  warren.core.warren_files:
    absent: "{{ __reset_paths }}"
    follow: true
  notify: Forget the units

- name: Volumes are gone
  warren.core.warren_files:
    absent: [/var/lib/warren-volumes]
    follow: true
  when: warren_reset_volumes | string | lower in ['yes', 'true']

- name: Control node forgets a cluster of which no manager is left
  warren.core.warren_context:
    name: "{{ warren_cluster_name }}"
    state: absent
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  # An inventory that lists no managers does not prove that the cluster has none.
  when: groups['warren_managers'] | default([]) | length > 0 and __reset_left | length == 0
