---
# The west half of two peered clusters, whose contexts and peerings are named west and east. It exports two services
# and a secret. The two playbooks can run in either order:
#
#   warren playbook examples/federation/west.yml -e registry=registry.example --check --diff
#   warren playbook examples/federation/west.yml -e registry=registry.example
- name: Deploy the services of west
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Export billing and web to east
      warren.core.warren_apply:
        context: west
        owner: federation-example
        prune: true
        services:
          billing:
            image: "{{ registry }}/hello:1"
            ports: [{target: 8080}]
            export_to: [east]
          web:
            image: "{{ registry }}/hello:1"
            replicas: 2
            ports: [{target: 8080}]
            export_to: [east]
        secrets:
          billing-token:
            value: "{{ vault_billing_token | default('only-an-example') }}"
            export_to: [east]
      register: applied

    - name: Show the summary
      ansible.builtin.debug:
        msg: "{{ applied.summary }}"
