---
# Tasks for maintain.yml, which runs them on each host after it has drained the node:
#
#   warren playbook maintain -e maintain_nodes=w1 \
#     -e maintain_tasks=examples/maintenance-tasks.yml
#
# The file is a list of tasks, not a playbook. The variable maintain_node is the name of the node.
- name: Restart containerd
  ansible.builtin.systemd_service:
    name: containerd.service
    state: restarted
  become: true
