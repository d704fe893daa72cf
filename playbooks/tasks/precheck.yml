---
# Checks the inventory and the hosts before anything is changed. Used by site.yml and upgrade.yml.
- name: Check the inventory and the hosts
  ansible.builtin.import_role:
    name: warren.core.preflight
  tags: [always, preflight]

- name: Check the storage settings
  ansible.builtin.import_role:
    name: warren.core.store
    tasks_from: verify
  tags: [preflight, store]

- name: Verify the bundle
  ansible.builtin.import_role:
    name: warren.core.bundle
    tasks_from: verify
    rolespec_validate: false  # The installation validates the variables.
  tags: [bundle]

- name: Validate the registry settings
  ansible.builtin.import_role:
    name: warren.core.containerd
    tasks_from: verify
  tags: [containerd]

- name: Identify the cluster and its nodes
  ansible.builtin.import_role:
    name: warren.core.cluster
    tasks_from: sought
  tags: [preflight, cluster]

- name: Stop if a reachable host failed the checks
  ansible.builtin.import_tasks: require_preflight.yml
  tags: [always, preflight]
