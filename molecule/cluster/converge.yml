---
- name: Create the cluster
  ansible.builtin.import_playbook: ../../site.yml

- name: Deploy the example service
  ansible.builtin.import_playbook: deploy.yml
