---
# Restores the first manager from a backup. The host receives a copy that is encrypted with a one-time
# passphrase, so the backup's own passphrase never leaves the control node.
- name: Collect the node identities of the hosts
  warren.core.warren_restore:
    state: identified
    name: "{{ __cluster_node_name }}"
    roles: "{{ __cluster_node_roles }}"
  vars:
    ansible_python_interpreter: "{{ __cluster_agent_python }}"
  register: __cluster_identity

- name: Create a temporary file for the backup copy
  ansible.builtin.tempfile:
    prefix: warren-restore.
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_copy

- name: Restore from a temporary copy of the backup
  block:
    - name: Re-encrypt the backup with a one-time passphrase
      warren.core.warren_restore:
        state: prepared
        src: "{{ warren_cluster_restore_from }}"
        passphrase: "{{ warren_cluster_restore_passphrase | default(omit, true) }}"
        passphrase_file: "{{ warren_cluster_restore_passphrase_file | default(omit, true) }}"
        offsite: "{{ __cluster_restore_offsite }}"
        bundle: "{{ __cluster_restic_bundle }}"
        marks: ["{{ __cluster_backup.mark }}"]
        copy: "{{ __cluster_copy.path }}"
      delegate_to: localhost
      run_once: true
      no_log: true
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: __cluster_transfer

    - name: Upload the copy to the first manager
      ansible.builtin.copy:
        src: "{{ __cluster_copy.path }}"
        dest: "{{ __cluster_copy_dest }}"
        mode: "0600"
      when: __cluster_creates

    - name: Restore the first manager from the copy
      warren.core.warren_restore:
        state: restored
        src: "{{ __cluster_copy_dest }}"
        passphrase: "{{ __cluster_transfer.once }}"
        name: "{{ __cluster_node_name }}"
        hosts: "{{ __cluster_identities }}"
        store: "{{ warren_store }}"
      vars:
        ansible_python_interpreter: "{{ __cluster_agent_python }}"
      when: __cluster_creates
  always:
    - name: Remove the copy from the control node
      ansible.builtin.file:
        path: "{{ __cluster_copy.path }}"
        state: absent
      delegate_to: localhost
      run_once: true
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"

    - name: Remove the copy from the first manager
      ansible.builtin.file:
        path: "{{ __cluster_copy_dest }}"
        state: absent
      when: __cluster_is_manager  # After a failure, __cluster_creates no longer selects the same host.
