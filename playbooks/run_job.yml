---
# Runs a job and waits for it to finish. If the job fails, the playbook fails with the job's last log lines.
# The job must already exist as a service with `mode: job`; see docs/deploy/jobs.md.
#
#   warren playbook run-job -e job_name=migrate
#   warren playbook run-job -e job_name=migrate -e '{"run_args": ["up"], "run_env": {"TO": "7"}}'
#
# Variables (set them as extra variables or in an AWX survey):
#   job_name          name of the job
#   run_env           environment variables for this run, added to those of the job
#   run_args          arguments for this run, replacing those of the job
#   run_key           idempotency key, such as a version; no new run starts while the cluster retains a run with
#                     this key
#   run_wait          wait for the run to finish (default: true)
#   run_wait_timeout  seconds to wait before failing; the run itself continues (default: 3600)
#   warren_context    context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the inventory's
#                     warren_cluster_name, then the current context)
- name: Run a job
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    run_answers: >-
      {{ lookup('warren.core.answers', run_env={}, run_args=[], run_wait=true, run_wait_timeout=3600) }}
  tasks:
    - name: Run the job
      warren.core.warren_job:
        name: "{{ job_name }}"
        env: "{{ run_answers.run_env }}"
        args: "{{ run_answers.run_args }}"
        key: "{{ run_key | default(omit, true) }}"
        wait: "{{ run_answers.run_wait }}"
        wait_timeout: "{{ run_answers.run_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: run_result

    - name: Show the result and the last log lines
      ansible.builtin.debug:
        msg: >-
          {{ ['run ' ~ run_result.run_number ~ ' of ' ~ job_name ~ ': '
              ~ ('would start' if ansible_check_mode and run_result is changed else run_result.run.state)]
             + run_result.logs }}
