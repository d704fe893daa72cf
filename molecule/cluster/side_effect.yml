---
- name: Simulate a power failure on a manager that is also a worker
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    project: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}"
  tasks:
    - name: Kill host m3
      ansible.builtin.command: python3 -m tests.fleet kill m3 --name shared
      args: {chdir: "{{ project }}"}
      changed_when: true
