---
# Upgrades a batch of nodes for upgrade.yml, with health checks before and after.
- name: Stop if an earlier host was lost
  ansible.builtin.import_tasks: require_earlier_batches.yml

- name: Check that the other managers are healthy
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: "{{ ansible_facts.warren_host.member.name | default('') }}"
    managers_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  when: "'warren_managers' in group_names"
  tags: [always]

- name: Install the version in the bundle
  ansible.builtin.import_tasks: install.yml

- name: Restart the upgraded daemons
  ansible.builtin.meta: flush_handlers

- name: Wait until the node is ready and its subsystems are healthy
  warren.core.warren_node:
    name: "{{ ansible_facts.warren_host.member.name }}"
    wait_conditions: true
    wait_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: ansible_facts.warren_host.member | length > 0
  tags: [always]

- name: Check that all managers are healthy after the upgrade
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: ""
    managers_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  run_once: true
  tags: [always]

- name: Check that the services are still converged
  ansible.builtin.include_tasks: services_healthy.yml
  vars:
    services_before: >-
      {{ upgrade_services.services | map(attribute='service') | selectattr('status.converged')
         | map(attribute='name') | list }}
    services_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  run_once: true
  tags: [always]
