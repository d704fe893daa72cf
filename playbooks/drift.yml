---
# Reports how the cluster differs from the manifests, and when, by whom and by which job it was changed. This
# playbook changes nothing.
#
#   warren playbook drift -e drift_src=examples/declaration
#   warren playbook drift -e drift_src=deploy -e drift_owner=shop --diff
#
# Variables (set them as extra variables or in an AWX survey):
#   drift_src       manifest file or directory for warren.core.warren_apply, or a list of them
#   drift_owner     owner of the declaration; its undeclared resources also count as drift (default: none)
#   drift_fail      fail if there is drift, which suits scheduled jobs (default: true)
#   warren_context  context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the inventory's
#                   warren_cluster_name, then the current context)
#
# Later jobs in an AWX workflow receive `drift`, the list of differences. Like the output, it has the values of
# variables and similar fields only with warren_show_values.
- name: Compare the cluster with the manifests
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    drift_answers: "{{ lookup('warren.core.answers', drift_src=[], drift_fail=true) }}"
  tasks:
    - name: Compute the differences with a dry run
      warren.core.warren_apply:
        src: "{{ drift_answers.drift_src }}"
        owner: "{{ drift_owner | default(omit, true) }}"
        prune: "{{ drift_owner | default('', true) | length > 0 }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      check_mode: true
      register: drift_result

    - name: Pass the differences to later workflow jobs
      ansible.builtin.set_stats:
        data:
          drift: "{{ drift_result.drift }}"

    - name: Show the differences
      ansible.builtin.debug:
        msg: "{{ drift_result.drift or 'No drift detected.' }}"

    - name: Fail if there is drift
      ansible.builtin.assert:
        that: drift_result.drift | length == 0
        fail_msg: >-
          drift detected in {{ drift_result.drift | map(attribute='object') | join(', ') }}; apply or update the
          manifests
        quiet: true
      when: drift_answers.drift_fail
