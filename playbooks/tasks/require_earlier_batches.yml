---
# The first task of a play that disrupts hosts in batches. any_errors_fatal is not enough: Ansible starts the next
# batch after a host has become unreachable, and after a failure in a batch with a host that never responded.
- name: Require the earlier batches to have succeeded
  ansible.builtin.assert:
    that: batch_lost | length == 0
    fail_msg: >-
      {{ batch_lost | join(', ') }} failed or became unreachable (see the errors above), so the remaining hosts were
      skipped; fix the problem, and run the playbook again
    quiet: true
  run_once: true
  # This tells the hosts of a batch from those that were already lost in the preflight checks.
  register: batch_started
  vars:
    batch_lost: >-
      {{ batch_absent | zip(batch_absent | map('extract', hostvars)) | selectattr('1.batch_started', 'defined')
         | map('first') | list }}
    batch_absent: "{{ ansible_play_hosts_all | difference(ansible_play_hosts) | sort }}"
  tags: [always]
