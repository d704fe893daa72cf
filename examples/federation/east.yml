---
# The east half of two peered clusters; see west.yml. The shop calls http://billing:8080, which runs only in west.
# Calls to web go to east's own tasks, and fail over to west when none is ready.
#
#   warren playbook examples/federation/east.yml -e registry=registry.example --check --diff
#   warren playbook examples/federation/east.yml -e registry=registry.example
- name: Deploy the services of east
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Import billing and web from west
      warren.core.warren_apply:
        context: east
        owner: federation-example
        prune: true
        services:
          shop:
            image: "{{ registry }}/hello:1"
          web:
            image: "{{ registry }}/hello:2"
            replicas: 2
            ports: [{target: 8080}]
        imports:
          billing: {from: west, allow_from: [shop]}
          web: {from: west}
        secrets:
          # A service that mounts it would wait until west has exported it.
          billing-token: {from: west, delay: 10m}
      register: applied

    - name: Show the summary
      ansible.builtin.debug:
        msg: "{{ applied.summary }}"
