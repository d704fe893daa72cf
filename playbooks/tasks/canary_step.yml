---
# Runs one step of canary_service.yml: analyzes the new revision at its current weight, then promotes it.
- name: Wait for the soak time
  ansible.builtin.wait_for:
    timeout: "{{ canary_answers.canary_soak }}"
  vars: {ansible_connection: warren.core.control_node}
  when: canary_answers.canary_soak > 0

- name: Check that canary_url responds
  ansible.builtin.uri:
    url: "{{ canary_answers.canary_url }}"
    timeout: 5
  vars: {ansible_connection: warren.core.control_node}
  loop: "{{ range(canary_answers.canary_requests) | list }}"
  when: canary_answers.canary_url | length > 0

- name: Run the tasks in canary_analysis
  ansible.builtin.include_tasks: "{{ canary_answers.canary_analysis | realpath }}"
  vars:
    canary_weight: "{{ canary_found.rollout.steps[canary_step - 1].weight }}"
  when: canary_answers.canary_analysis | length > 0

- name: Promote the rollout to the next step
  warren.core.warren_rollout:
    service: "{{ canary_service }}"
    rollout_id: "{{ canary_rollout_id }}"
    state: promoted
    step: "{{ canary_step }}"
    wait_timeout: "{{ canary_answers.canary_wait_timeout }}"
  vars: {ansible_connection: warren.core.control_node}
  register: canary_promoted
