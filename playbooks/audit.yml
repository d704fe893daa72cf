---
# Checks the hosts, the runtime, the managers, the services and the routes for unsafe settings, and writes one report.
# It changes nothing on the hosts or in the cluster. See docs/security/security-check.md.
#
#   warren playbook audit
#   warren playbook audit -e audit_baseline=security-baseline.yml -e audit_fail_on=medium
#
# Variables (set them as extra variables or in an AWX survey):
#   audit_report          .html, .json or .txt file on the control node, or a list of them; not written in check mode
#                         (default: security-report.html)
#   audit_fail_on         lowest severity of a new finding that fails the playbook: high, medium, low or never
#                         (default: high)
#   audit_baseline        file with the accepted findings (default: none)
#   audit_write_baseline  file in which to accept all current findings (default: none)
#   audit_isolation       if yes, also test from inside tasks that closed ports are closed (default: no)
#   warren_context        context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the inventory's
#                         warren_cluster_name, then the current context)
#
# Later jobs in an AWX workflow receive `security`, the number of findings by severity.
- name: Check the inventory
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    # Ansible would skip the next play, and a pipeline would pass without any check.
    - name: Require hosts to check
      ansible.builtin.assert:
        that: groups.warren_managers | default([]) | length > 0
        fail_msg: the inventory has no warren_managers; pass it with -i, or run warren security check, which needs none
        quiet: true

- name: Check the security of the cluster and its hosts
  hosts: >-
    {{ 'warren_managers:warren_workers' | warren.core.require_hosts(groups)
       ~ (':warren_etcd' if groups['warren_etcd'] is defined else '') }}
  gather_facts: false
  vars:
    audit_answers: >-
      {{ lookup('warren.core.answers', audit_report=['security-report.html'], audit_fail_on='high', audit_baseline='',
                audit_write_baseline='', audit_isolation=false) }}
  tasks:
    # If this fails, the report has the reason.
    - name: Plan the isolation tests
      warren.core.warren_security_check:
        isolation: true
        fail_on: never
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task] - the plan covers all hosts
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: audit_plan
      failed_when: false
      when: audit_answers.audit_isolation

    - name: Read the security settings of the host
      warren.core.warren_security_facts:
        probes: "{{ audit_plan.probes | default([]) }}"
      become: true
      register: audit_host
      ignore_unreachable: true
      ignore_errors: true # noqa: ignore-errors - the report has the error, and fails the playbook

    - name: Evaluate the checks and write the report
      warren.core.warren_security_check:
        hosts: >-
          {{ dict(audit_names | zip(audit_names | map('extract', hostvars, 'audit_host') | map('default', {}))) }}
        reports: "{{ audit_answers.audit_report }}"
        fail_on: "{{ audit_answers.audit_fail_on | lower }}"
        baseline: "{{ audit_answers.audit_baseline | default(omit, true) }}"
        write_baseline: "{{ audit_answers.audit_write_baseline | default(omit, true) }}"
        isolation: "{{ audit_answers.audit_isolation }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task] - there is one report
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
        audit_names: >-
          {{ (groups.warren_managers + groups.warren_workers | default([]) + groups.warren_etcd | default([]))
             | unique(case_sensitive=true) }}
      register: audit_result
      failed_when: audit_result.report is not defined

    - name: Pass the summary to later workflow jobs
      ansible.builtin.set_stats:
        data:
          security: "{{ audit_result.report.summary }}"
      run_once: true # noqa: run-once[task] - there is one report

    - name: Show the report
      ansible.builtin.debug:
        msg: >-
          {{ audit_result.lines + ['No file is written in check mode.' if ansible_check_mode
                                   else 'Report: ' ~ audit_answers.audit_report | join(', ')] }}
      run_once: true # noqa: run-once[task] - there is one report

    - name: Fail on new findings and on errors
      ansible.builtin.assert:
        that: audit_result.report.result == 'passed' or audit_result.report.fail_on == 'never'
        fail_msg: "{{ audit_result.lines | last }}"
        quiet: true
      run_once: true # noqa: run-once[task] - there is one report
