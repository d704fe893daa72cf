---
# Nodes for upgrade.yml: gate, installation, gate.
- name: Managers can go on without this one
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: "{{ ansible_facts.warren_host.member.name | default('') }}"
    managers_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  when: "'warren_managers' in group_names"
  tags: [always]

- name: Host has the version of the bundle
  ansible.builtin.import_tasks: install.yml

- name: Daemons are restarted
  ansible.builtin.meta: flush_handlers

- name: Wait until the node is ready and its subsystems work
  warren.core.warren_node:
    name: "{{ ansible_facts.warren_host.member.name }}"
    wait_conditions: true
    wait_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: ansible_facts.warren_host.member | length > 0
  tags: [always]

- name: Managers are as well as before
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: ""
    managers_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  run_once: true
  tags: [always]

- name: Services are as well as before
  ansible.builtin.include_tasks: services_healthy.yml
  vars:
    services_before: >-
      {{ upgrade_services.services | map(attribute='service') | selectattr('status.converged')
         | map(attribute='name') | list }}
    services_timeout: "{{ upgrade_answers.upgrade_gate_timeout }}"
  run_once: true
  tags: [always]
