---
# This runs while a VM's file system is booted as a container. It selects the options that site.yml will
# select on the VM, so that the packages are already installed.
- name: Install the node components
  hosts: warren_workers:!warren_managers
  gather_facts: false
  vars:
    warren_containerd_oci_runtime: crun
    warren_wireguard_driver: kernel
  tasks:
    - name: Gather the facts that the roles need
      warren.core.warren_preflight:
        advertise_address: "{{ ansible_host }}"
        runtime: "{{ warren_runtime | default('auto') }}"

    - name: Ignore the cgroups of the container, which the VM will not have
      ansible.builtin.set_fact:
        __containerd_crun_problem: ""

    - name: Run the roles
      ansible.builtin.import_tasks: ../../playbooks/tasks/install.yml
