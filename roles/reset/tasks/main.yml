---
- name: Require warren_reset_confirm=yes
  ansible.builtin.assert:
    that: warren_reset_confirm | string | lower in ['yes', 'true']
    fail_msg: >-
      this removes Warren, its state and all tasks from {{ ansible_play_hosts_all | join(', ') }}; to confirm, add
      -e warren_reset_confirm=yes
    quiet: true
  run_once: true

- name: Find the managers that are not being reset
  ansible.builtin.set_fact:
    __reset_staying: "{{ groups['warren_managers'] | default([]) | difference(ansible_play_hosts_all) }}"
  run_once: true

# The node is removed by its ID, because the inventory may have changed or another host may have its name.
- name: Read the node identity from the host
  warren.core.warren_preflight:
    foreign_firewalls: ignore
  register: __reset_answer
  failed_when: false

- name: Read where the host stores its volumes
  ansible.builtin.slurp:
    src: /etc/warren/warren.toml
  register: __reset_config
  failed_when: false

- name: Stop the Warren daemons
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: [warren-worker.service, warren-manager.service, warren-relay.socket]
  register: __reset_stopped
  failed_when:
    - __reset_stopped is failed
    - "'Could not find the requested service' not in __reset_stopped.msg"

- name: Remove the ingress proxy
  ansible.builtin.include_role:
    name: warren.core.ingress
    tasks_from: absent

# The node is removed by force, so the cluster does not wait for the host. If the cluster does not respond,
# the host is reset anyway and is listed there as down. Managers leave one at a time.
- name: Remove the node from the cluster
  warren.core.warren_node:
    context: "{{ warren_cluster_name }}"
    name: "{{ __reset_node }}"
    state: absent
    force: true
  delegate_to: localhost
  throttle: "{{ 1 if 'manager' in __reset_roles else 0 }}"
  vars:
    __reset_roles: "{{ __reset_answer.ansible_facts.warren_host.member.roles | default(['manager']) }}"
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __reset_node_removal
  failed_when:
    - __reset_node_removal is failed
    - __reset_node_removal.error | default('') not in __reset_unreachable_errors
  when: __reset_staying | length > 0

- name: Report that the cluster did not confirm the removal
  ansible.builtin.debug:
    msg: >-
      {{ warren_node_name }} may still be a node of the cluster ({{ __reset_node_removal.msg }}); remove it
      later with: warren node rm {{ __reset_node }}
  when: __reset_node_removal.error is defined

- name: Revoke the manager's access to etcd
  ansible.builtin.include_role:
    name: warren.core.store
    tasks_from: reset
  when:
    - __reset_staying | length > 0
    - "'/etc/warren/etcd.toml' in __reset_answer.ansible_facts.warren_host.paths | default({})"

- name: Stop and remove all tasks
  ansible.builtin.script:
    cmd: remove_tasks.py {{ '--images' if __reset_removes_images else '' }}
    executable: /opt/warren/venv/bin/python
    removes: /var/lib/warren/node.json
  register: __reset_tasks
  when: not ansible_check_mode

- name: Report the volumes that their drivers have not released
  ansible.builtin.debug:
    msg: "{{ __reset_tasks.stdout | trim }}; other nodes may be unable to mount it until this host reboots"
  when: "'cannot unmount' in __reset_tasks.stdout | default('')"

- name: Stop userspace WireGuard
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: [warren-wireguard.service, warren-border.service]
  register: __reset_stopped
  failed_when:
    - __reset_stopped is failed
    - "'Could not find the requested service' not in __reset_stopped.msg"

- name: Remove the DNS configuration
  ansible.builtin.import_tasks: dns.yml

- name: Delete the interfaces of the mesh and of links
  ansible.builtin.command:
    argv: [ip, link, delete, "{{ item }}"]
    removes: "/sys/class/net/{{ item }}"
  loop: ["{{ warren_wireguard_interface }}", warren1]
  environment: "{{ __reset_environment }}"

# The routes and addresses are identified by the protocol numbers and labels that drivers/host/netlink.py and
# drivers/balancer/route.py set. One route rejects traffic to unused task addresses of this host, so deleting
# the mesh interface does not remove it.
- name: Remove the cluster's nftables tables, routes and addresses
  ansible.builtin.shell:
    cmd: |
      for table in "ip warren" "ip warren_guard" "ip warren_ports" "ip warren_border" \
          "ip warren_resets" "inet warren_ipv6" "inet warren_protection"; do
        if nft list table $table > /dev/null 2>&1; then
          nft delete table $table || exit
          echo removed
        fi
      done
      for protocol in 87 88; do
        if [ -n "$(ip -4 route show proto $protocol)" ]; then
          ip -4 route flush proto $protocol || exit
          echo removed
        fi
      done
      for label in lo:warren lo:warren6; do
        if [ -n "$(ip -4 addr show dev lo label $label)" ]; then
          ip -4 addr flush dev lo label $label || exit
          echo removed
        fi
      done
  environment: "{{ __reset_environment }}"
  register: __reset_rules
  changed_when: "'removed' in __reset_rules.stdout"

- name: Restore the host's firewall
  ansible.builtin.import_role:
    name: warren.core.firewall
    tasks_from: absent

- name: Restore the containerd and kernel settings
  ansible.builtin.import_tasks: settings.yml

- name: Remove the portable runtime's containerd and users
  ansible.builtin.import_tasks: portable.yml
  when: __reset_runtime.name == 'portable'

# The record lists the ports of an etcd member that stays, which could otherwise never be closed.
- name: Read the record of the remaining firewalld rules
  ansible.builtin.slurp:
    src: /etc/warren/firewalld.json
  register: __reset_firewalld
  failed_when: false
  when: "'/etc/warren-etcd' in __reset_answer.ansible_facts.warren_host.paths | default({})"

- name: Remove Warren's files
  warren.core.warren_files:
    absent: "{{ __reset_paths }}"
    absent_if_empty: [/var/lib/warren-volumes]
    keep: "{{ __reset_volume_dirs + [__reset_portable_root] }}"
    assume_unmounted: [/run]  # Removing the tasks removes their mounts.
    follow: true
  notify: Reload systemd after removing the units

- name: Keep the record of the remaining firewalld rules
  warren.core.warren_files:
    files:
      /etc/warren/firewalld.json: "{{ __reset_firewalld.content | b64decode }}"
  when: __reset_firewalld.content is defined

- name: Remove the images
  ansible.builtin.import_tasks: images.yml

- name: Remove the local volumes
  warren.core.warren_files:
    absent: [/var/lib/warren-volumes]
    follow: true
  when: __reset_removes_volumes

# Nothing shows that such a directory has only volumes.
- name: Report the volumes that stay in a directory of the user's choice
  ansible.builtin.debug:
    msg: "the volumes in {{ __reset_volume_dirs[1:] | join(', ') }} were not deleted; delete them yourself"
  when: __reset_removes_volumes and __reset_volume_dirs | length > 1

- name: Remove the control node's context if no manager remains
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
