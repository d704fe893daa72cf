---
# Upgrades packages with apt or dnf one host at a time, and reboots the hosts that need it. Each node is drained
# first, under the same lease as in maintain.yml. Its availability is restored afterwards, even after a failure,
# which stops the play. Hosts that are up to date are skipped. See docs/operate/maintenance.md.
#
#   warren playbook upgrade-os --check    # show which hosts need an upgrade
#   warren playbook upgrade-os --limit w1,w2
#
# Variables (set them as extra variables or in an AWX survey):
#   upgrade_os_reboot        always, never, or needed: after a kernel upgrade or if a package requests it
#                            (default: needed)
#   maintain_lease_timeout   seconds to wait for another play to release the maintenance lease (default: 1800)
#   maintain_drain_timeout   seconds to wait for a node to drain (default: 600)
#   maintain_drain_deadline  time after which the node's tasks are stopped even without running replacements,
#                            such as 5m (default: never)
#   maintain_move_volumes    if yes, move each node's local volumes to other nodes instead of stopping their tasks
#   maintain_ready_timeout   seconds to wait for the node and the managers to be ready (default: 300)
#   maintain_break_because   if set, take the lease from its current holder and record this reason
#   warren_context           context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                            inventory's warren_cluster_name, then the current context)
- name: Check the package managers of all hosts before any node is drained
  hosts: "{{ 'warren_managers:warren_workers' | warren.core.require_hosts(groups) }}"
  gather_facts: false
  tags: [always]
  tasks:
    - name: Detect the package manager
      warren.core.warren_preflight:
        foreign_firewalls: ignore
      register: upgrade_os_host
      ignore_unreachable: true
      failed_when: false

    # The host may be down, and draining another one would then take two nodes out of service.
    - name: Require a reachable host
      ansible.builtin.assert:
        that: upgrade_os_host is not unreachable
        fail_msg: >-
          {{ inventory_hostname }} is unreachable, and no host was changed; fix the problem, or exclude it with
          --limit '!{{ inventory_hostname }}'
        quiet: true
      any_errors_fatal: true

    - name: Require apt or dnf
      ansible.builtin.assert:
        that: upgrade_os_host.ansible_facts.warren_host.package_manager | default('apt') in ['apt', 'dnf']
        fail_msg: >-
          {{ inventory_hostname }} uses neither apt nor dnf, and no host was changed; exclude it with --limit
          '!{{ inventory_hostname }}', and upgrade it with maintain.yml and your own maintain_tasks
        quiet: true
      any_errors_fatal: true

- name: Upgrade the operating system
  hosts: warren_managers:warren_workers
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars:
    upgrade_os_answers: "{{ lookup('warren.core.answers', upgrade_os_reboot='needed') }}"
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_lease_timeout=1800, maintain_drain_timeout=600,
                maintain_drain_deadline='', maintain_ready_timeout=300, maintain_move_volumes=false,
                maintain_break_because='')
         | combine({'maintain_nodes': [ansible_facts.warren_host.member.name],
                    'maintain_tasks': playbook_dir ~ '/tasks/upgrade_packages.yml',
                    'maintain_reason': 'upgrade of the operating system'}) }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Stop if an earlier host was lost
      ansible.builtin.import_tasks: tasks/require_earlier_batches.yml

    - name: Validate upgrade_os_reboot
      ansible.builtin.assert:
        that: upgrade_os_answers.upgrade_os_reboot in ['needed', 'always', 'never']
        fail_msg: upgrade_os_reboot must be needed, always or never, not {{ upgrade_os_answers.upgrade_os_reboot }}
        quiet: true
      tags: [always]

    - name: Read the node identity from the host
      warren.core.warren_preflight:
        foreign_firewalls: ignore
      failed_when: false
      tags: [always]

    - name: Check for pending upgrades and reboots
      warren.core.warren_os_upgrade:
      become: true
      check_mode: true
      register: upgrade_os_found
      changed_when:
        - ansible_check_mode
        - upgrade_os_found.packages | default([]) | length > 0
        - ansible_facts.warren_host.member | length > 0

    - name: Drain and upgrade the host
      ansible.builtin.include_tasks: tasks/maintain_nodes.yml
      when:
        - ansible_facts.warren_host.member | length > 0
        - >-
          upgrade_os_answers.upgrade_os_reboot == 'always' or upgrade_os_found.packages | length > 0
          or (upgrade_os_found.reboot_required and upgrade_os_answers.upgrade_os_reboot == 'needed')
