---
- name: Test and install the target for backups of the state
  warren.core.warren_state_backup:
    repository: "{{ __agent_answers.warren_state_backup.repository | default(omit) }}"
    password: "{{ __agent_answers.warren_state_backup.password | default(omit) }}"
    env: "{{ __agent_answers.warren_state_backup.env | default(omit) }}"
    ca_certificate: "{{ __agent_answers.warren_state_backup.ca_certificate | default(omit) }}"
    ssh_key: "{{ __agent_answers.warren_state_backup.ssh_key | default(omit) }}"
    known_hosts: "{{ __agent_answers.warren_state_backup.known_hosts | default(omit) }}"
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
  any_errors_fatal: true
  # In check mode, the host may still lack the agent or restic.
  when: __agent_backs_up_state and not (ansible_check_mode and __agent_installed is changed)
