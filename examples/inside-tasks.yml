---
# Runs modules in every running task of a service:
#
#   warren playbook examples/inside-tasks.yml -e service_name=web
#
# The raw module needs only a shell in the image. Other modules need Python.
- name: Find the tasks
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Get the service and its tasks
      warren.core.warren_service_info:
        name: "{{ service_name }}"
      register: found

    - name: Add each running task as a host
      ansible.builtin.add_host:
        name: "{{ item.name }}"
        groups: tasks_of_service
        ansible_connection: warren.core.task
        ansible_become: false
      loop: "{{ found.services | map(attribute='tasks') | flatten | selectattr('state', 'eq', 'running') }}"
      loop_control:
        label: "{{ item.name }}"

- name: Run modules in the tasks
  hosts: tasks_of_service
  gather_facts: false
  tasks:
    - name: Read the OS release of the image
      ansible.builtin.raw: cat /etc/os-release
      changed_when: false

    - name: Write a note
      ansible.builtin.copy:
        content: "{{ inventory_hostname }} was here\n"
        dest: "{{ note_directory | default('/tmp') }}/{{ inventory_hostname }}.txt"
        mode: "0644"
