---
# No manager responded to the control node: either there is no cluster, or there is no context for it.
- name: Check for an existing cluster unless already checked
  ansible.builtin.include_tasks: query_managers.yml
  run_once: true
  when: __cluster_asked is not defined

- name: Check that a manager is left to create the cluster
  ansible.builtin.assert:
    that: not __cluster_missing or __cluster_first_manager != ''
    fail_msg: >-
      cluster {{ warren_cluster_name }} cannot be created, because no manager has completed the installation.
      Correct the error above, and run the playbook again
    quiet: true
  run_once: true

- name: Set up the first manager
  ansible.builtin.include_tasks: first_manager.yml
  when: __cluster_creates or (__cluster_restores and __cluster_missing)

- name: Wait until a manager responds on its local socket
  warren.core.warren_cluster:
    wait_timeout: "{{ warren_cluster_wait_timeout }}"
  delegate_to: "{{ __cluster_local_manager }}"
  run_once: true
  vars:
    ansible_python_interpreter: "{{ __cluster_agent_python }}"
  register: __cluster_seen
  when: not ansible_check_mode
