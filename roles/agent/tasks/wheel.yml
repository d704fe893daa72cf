---
# Without a bundle, the agent is built from the local sources. Only its dependencies come from a package
# index.
- name: Build the agent's wheel
  warren.core.warren_agent_wheel:
    agent: "{{ warren_agent_sources }}"
    cache: "{{ warren_agent_cache }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __agent_wheel
