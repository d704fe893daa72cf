---
# Upgrades the Debian packages of hosts, one host after another, and reboots those that need it. A host
# gives up its tasks first, under the lease that maintain.yml takes, too, and takes tasks again also
# after a failure, which ends the play. A host with nothing to do is left alone. See docs/day-two.md.
#
#   ansible-playbook -i inventory upgrade-os.yml --check     # which hosts have something to do
#   ansible-playbook -i inventory upgrade-os.yml --limit w1,w2
#
# Variables (all may be extra variables or an AWX survey):
#   upgrade_os_reboot       needed: after a new kernel, or when a package asks for it (default); always;
#                           never
#   maintain_lease_timeout  seconds to wait while another play takes hosts down (1800)
#   maintain_drain_timeout  seconds that a node has to give up its tasks (600)
#   maintain_drain_deadline  after which its tasks stop, whether or not others have taken over, such
#                           as 5m (default: never)
#   maintain_ready_timeout  seconds that it, and managers, have to be there again (300)
#   maintain_break_because  take the lease from who has it, for this reason
#   warren_context          name of the cluster's context (default: WARREN_ENDPOINTS or
#                           WARREN_CONTEXT, then the inventory's warren_cluster_name, then the
#                           current context)
- name: Upgrade the operating system
  hosts: warren_managers:warren_workers
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars:
    upgrade_os_environment: >-
      {{ query('ansible.builtin.env', 'WARREN_ENDPOINTS', 'WARREN_CONTEXT') | join }}
    upgrade_os_context: "{{ '' if upgrade_os_environment else warren_cluster_name | default('') }}"
    upgrade_os_answers: "{{ lookup('warren.core.answers', upgrade_os_reboot='needed') }}"
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_lease_timeout=1800, maintain_drain_timeout=600,
                maintain_drain_deadline='', maintain_ready_timeout=300, maintain_break_because='')
         | combine({'maintain_nodes': [ansible_facts.warren_host.member.name],
                    'maintain_tasks': playbook_dir ~ '/tasks/upgrade_packages.yml',
                    'maintain_reason': 'upgrade of the operating system'}) }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ warren_context | default(upgrade_os_context, true) | default(omit, true) }}"
  tasks:
    - name: Choice can be understood
      ansible.builtin.assert:
        that: upgrade_os_answers.upgrade_os_reboot in ['needed', 'always', 'never']
        fail_msg: "upgrade_os_reboot: say needed, always or never, not {{ upgrade_os_answers.upgrade_os_reboot }}"
        quiet: true
      tags: [always]

    - name: Host says which node it is
      warren.core.warren_preflight:
        foreign_firewalls: ignore
      failed_when: false
      tags: [always]

    - name: Package lists are new  # noqa: command-instead-of-module - hosts may have no python3-apt
      ansible.builtin.command: apt-get update -q -o DPkg::Lock::Timeout=600
      become: true
      check_mode: false
      changed_when: false

    - name: Host says what is to be done
      ansible.builtin.script:
        cmd: os_upgrades.sh
        executable: /bin/sh
      become: true
      check_mode: false
      register: upgrade_os_found
      changed_when: false

    - name: Host is upgraded while it has no tasks
      ansible.builtin.include_tasks: tasks/maintain_nodes.yml
      when:
        - ansible_facts.warren_host.member | length > 0
        - >-
          upgrade_os_answers.upgrade_os_reboot == 'always' or 'upgrade' in upgrade_os_found.stdout
          or ('reboot' in upgrade_os_found.stdout and upgrade_os_answers.upgrade_os_reboot == 'needed')
