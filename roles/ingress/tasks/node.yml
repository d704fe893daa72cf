---
- name: Apply warren_ingress to a present or former ingress node
  ansible.builtin.include_tasks: setting.yml
  when: __ingress_enabled or ansible_facts.warren_host.edge
