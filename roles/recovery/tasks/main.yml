---
- name: Reject check mode
  ansible.builtin.assert:
    that: not ansible_check_mode
    fail_msg: >-
      recovery does not support --check; to preview it, run it without --check and without warren_recover_confirm
    quiet: true
  run_once: true

# An excluded manager might be the leader or have the most recent log. Lost managers can stay in the run,
# because unreachable hosts are ignored.
- name: Require all managers to be in the run
  ansible.builtin.assert:
    that: __recovery_excluded | length == 0
    fail_msg: >-
      this run excludes {{ __recovery_excluded | join(', ') }}, but recovery must check every manager (lost hosts
      are skipped automatically); run it without --limit
    quiet: true
  run_once: true

- name: Read the cluster membership of the reachable hosts
  warren.core.warren_cluster_info:
    local: true
  vars:
    ansible_python_interpreter: "{{ __recovery_agent_python }}"
  register: __recovery_seen
  ignore_unreachable: true
  failed_when: false

- name: Require at least one surviving manager
  ansible.builtin.assert:
    that: __recovery_survivors | length > 0
    fail_msg: no reachable manager among {{ ansible_play_hosts | join(', ') }}
    quiet: true
  run_once: true

- name: Skip hosts that are unreachable or are not managers
  ansible.builtin.meta: end_host
  when: inventory_hostname not in __recovery_survivors

# any_errors_fatal is not set on the whole play, because unreachable hosts are expected before this point.
- name: Recover the surviving managers, and stop if any of them fails
  any_errors_fatal: true
  block:
    - name: Check whether the cluster has a leader
      warren.core.warren_cluster_info:
        endpoints: ["unix:///run/warren/warren.sock"]
        timeout: 6
      vars:
        ansible_python_interpreter: "{{ __recovery_agent_python }}"
      register: __recovery_asked
      failed_when: false

    - name: Recover from one of the surviving managers
      ansible.builtin.include_tasks: lost.yml
      when: not __recovery_has_leader

    - name: Start the surviving managers
      warren.core.warren_units:
        names: ["{{ __recovery_unit }}"]

    - name: Wait until the surviving managers have rejoined
      warren.core.warren_cluster_info:
        endpoints: ["unix:///run/warren/warren.sock"]
      vars:
        ansible_python_interpreter: "{{ __recovery_agent_python }}"
      register: __recovery_now
      until: >-
        __recovery_now is succeeded and __recovery_seen.membership.name in
        __recovery_now.cluster.managers | selectattr('reachable') | map(attribute='name')
      retries: "{{ warren_recover_timeout }}"
      delay: 1

    - name: Explain how to return to etcd
      ansible.builtin.debug:
        msg: the cluster now uses raft; when etcd is healthy, run move-store.yml to return to etcd
      run_once: true
      when:
        - not __recovery_has_leader
        - __recovery_plan.leaves_etcd
