---
# Installs all node components. Used by site.yml, upgrade.yml and replace_node.yml.
- name: Copy the bundle
  ansible.builtin.import_role:
    name: warren.core.bundle
    tasks_from: host
  tags: [bundle]

- name: Open the firewall
  ansible.builtin.import_role:
    name: warren.core.firewall
    tasks_from: open
  tags: [firewall]

- name: Set up containerd
  ansible.builtin.import_role:
    name: warren.core.containerd
  tags: [containerd]

- name: Set up WireGuard
  ansible.builtin.import_role:
    name: warren.core.wireguard
  tags: [wireguard]

- name: Set up DNS
  ansible.builtin.import_role:
    name: warren.core.dns
  tags: [dns]

- name: Set up the ingress proxy
  ansible.builtin.import_role:
    name: warren.core.ingress
  tags: [ingress]

- name: Set up the agent
  ansible.builtin.import_role:
    name: warren.core.agent
  tags: [agent]
