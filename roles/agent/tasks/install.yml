---
# Installs only the programs, without systemd units or configuration.
- name: Describe the agent's programs
  ansible.builtin.import_tasks: describe.yml
  vars:
    __agent_programs_only: true

- name: Install the agent's programs
  warren.core.warren_install:
    components: ["{{ __agent_component }}"]
  register: __agent_installed
  notify: "{{ __agent_restarts }}"
