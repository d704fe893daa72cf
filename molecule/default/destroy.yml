---
# The inventory and the logs stay in dist/fleets/.
- name: Destroy the test hosts
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Remove the hosts, their network and the registry
      ansible.builtin.command:
        cmd: "{{ ansible_playbook_python }} -m tests.harness.shared remove"
        chdir: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}"
      changed_when: true
