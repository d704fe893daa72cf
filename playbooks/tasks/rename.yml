---
# One node for rename_node.yml. A run that was cut off after the cluster had the new name goes on from there.
- name: Cluster says what the node is
  warren.core.warren_node_info:
    name: "{{ rename_member.node_id }}"
  vars: &control_node
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: rename_node
  failed_when: rename_node is failed or not rename_node.exists

- name: Managers can go on without it
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: "{{ rename_node.nodes[0].name }}"
    managers_timeout: "{{ rename_answers.rename_timeout }}"
  when: "'manager' in rename_member.roles"

- name: Cluster has the new name
  ansible.builtin.script:
    cmd: >-
      rename_node.py --context {{ (warren_context | default(rename_context, true)) | quote }}
      {{ '--move-tasks' if rename_answers.rename_moves_tasks else '' }}
      {{ '--dry-run' if ansible_check_mode else '' }} {{ rename_member.node_id | quote }} {{ rename_to | quote }}
    executable: "{{ ansible_playbook_python }}"
  vars: *control_node
  check_mode: false
  register: rename_done
  changed_when: "'renamed' in rename_done.stdout"
  failed_when: false

- name: Report why the node cannot be renamed
  ansible.builtin.assert:
    that: rename_done.rc == 0
    fail_msg: "{{ (rename_done.stderr | default('', true) or rename_done.msg | default('')) | trim }}"
    quiet: true

- name: Host has the new name
  ansible.builtin.script:
    cmd: "rename_host.py {{ rename_to | quote }}"
    executable: /opt/warren/venv/bin/python
  become: true
  delegate_to: "{{ inventory_hostname }}"
  when: not ansible_check_mode

# Touches no container.
- name: Daemons know it
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: restarted
  become: true
  delegate_to: "{{ inventory_hostname }}"
  loop: "{{ (['warren-manager.service'] if 'manager' in rename_member.roles else []) + ['warren-worker.service'] }}"
  when: not ansible_check_mode

- name: Wait until the agent has reconnected and its subsystems work
  warren.core.warren_node:
    name: "{{ rename_to }}"
    wait_conditions: true
    wait_timeout: "{{ rename_answers.rename_timeout }}"
  vars: *control_node
  when: not ansible_check_mode
