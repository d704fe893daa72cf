---
# Sends the autolock passphrase to all locked managers. With autolock, a manager is locked after every start.
# If no manager is locked, nothing changes. See docs/deploy/secrets.md.
#
#   warren playbook unlock -e @FILE --ask-vault-pass
#
# Variables:
#   warren_cluster_unlock_key  the passphrase; keep it in a file encrypted with Ansible Vault
#   warren_context             context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                              inventory's warren_cluster_name, then the current context)
- name: Unlock managers
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Unlock all locked managers
      warren.core.warren_autolock:
        passphrase: "{{ warren_cluster_unlock_key }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
