---
# This runs while a VM's files are booted as a container. It selects what site.yml will select on
# the VM, so that site.yml finds the packages installed.
- name: Install what a node needs
  hosts: warren_workers:!warren_managers
  gather_facts: false
  vars:
    warren_containerd_oci_runtime: crun
    warren_wireguard_driver: kernel
  tasks:
    - name: Gather the facts that the roles need
      warren.core.warren_preflight:
        advertise_address: "{{ ansible_host }}"

    - name: Run the roles
      ansible.builtin.import_tasks: ../../playbooks/tasks/install.yml
