---
# Sets `selected_service` to the name of the service that a canary or blue/green playbook rolls out. `selected_from`
# holds the playbook's variables `service`, `compose`, `without_docker_socket` and `service_name`.
- name: Require one source of manifests
  ansible.builtin.assert:
    that: (selected_from.service | length > 0) != (selected_from.compose | length > 0)
    fail_msg: set either service or compose
    quiet: true

- name: Find the services that the Compose files would roll out
  warren.core.warren_apply:
    sections: "{{ lookup('warren.core.sections') }}"
    compose: "{{ selected_from.compose }}"
    without_docker_socket: "{{ selected_from.without_docker_socket }}"
    prune: true
  vars: {ansible_connection: warren.core.control_node}
  check_mode: true
  diff: false
  changed_when: false
  register: selected_plan
  when: selected_from.compose | length > 0

- name: Select the service
  vars:
    selected_all: "{{ selected_plan.services | map(attribute='service.name') | list }}"
    selected_rolling: >-
      {{ selected_plan.services | selectattr('rollout_plan') | map(attribute='service.name')
         | union(selected_plan.services | selectattr('rollout_id') | map(attribute='service.name')) | sort }}
    selected_names:
      - "{{ selected_from.service_name }}"
      - "{{ selected_plan.services[0].service.stack }}-{{ selected_from.service_name }}"
    selected_candidates: >-
      {{ [selected_from.service.name | default('')] if selected_from.service
         else selected_all | select('in', selected_names) | list if selected_from.service_name
         else selected_rolling or selected_all[:1] }}
  block:
    - name: Require exactly one service
      ansible.builtin.assert:
        that: selected_candidates | length == 1
        fail_msg: >-
          the strategy applies to one service; set service_name to one of:
          {{ (selected_candidates or selected_all) | join(', ') }}
        quiet: true

    - name: Record the name of the service
      ansible.builtin.set_fact:
        selected_service: "{{ selected_candidates[0] }}"
