---
# To test on your own machines, replace this playbook and destroy.yml, and set the inventory in
# .config/molecule/config.yml.
- name: Create the test hosts
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Boot four bare hosts, and provide their inventory, a registry and the bundle
      ansible.builtin.command:
        cmd: "{{ ansible_playbook_python }} -m tests.harness.shared create-hosts"
        chdir: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}"
      changed_when: true
