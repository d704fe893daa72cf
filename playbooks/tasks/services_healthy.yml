---
# Gate: services that were well when the play began are well. `services_before` are their names,
# `services_timeout` the seconds that it may take.
- name: Services are well
  vars:
    services_worse: >-
      {{ (services_now | default({})).services | default([]) | selectattr('name', 'in', services_before)
         | rejectattr('removing') | rejectattr('status.converged') | map(attribute='name') | list }}
  block:
    - name: Services have their tasks
      warren.core.warren_service_info:
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: services_now
      run_once: true
      until: services_now is succeeded and services_worse | length == 0
      retries: "{{ services_timeout }}"
      delay: 1
  rescue:
    - name: The play ends, as services are not well
      ansible.builtin.fail:
        msg: >-
          {{ services_now.msg | default('') if services_now.services is not defined
             else 'services were well before, and are not now: ' ~ services_worse | join(', ') }};
          no further node is touched. `warren service ps` shows why
