---
# The control node's private key is generated locally. Only a certificate signing request leaves the machine.
- name: Create a signing request if the control node needs a certificate
  warren.core.warren_context:
    name: "{{ warren_cluster_name }}"
    state: requested
    ca_digest: "{{ (__cluster_seen if __cluster_unreachable else __cluster_live).cluster.ca_digest }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_request

# Without a working context, the request is signed on a manager, which gives root local access.
- name: Sign the certificate locally on a manager
  warren.core.warren_cluster:
    operator_csr: "{{ __cluster_request.csr }}"
    operator_name: "{{ lookup('ansible.builtin.env', 'USER', default='operator') }}"
    operator_valid: "{{ warren_cluster_access_valid }}"
  delegate_to: "{{ __cluster_local_manager }}"
  run_once: true
  vars:
    ansible_python_interpreter: "{{ __cluster_agent_python }}"
  register: __cluster_signed_on_manager
  when:
    - not ansible_check_mode
    - __cluster_request.needed
    - __cluster_unreachable

- name: Sign the certificate through the cluster API
  warren.core.warren_cluster:
    context: "{{ warren_cluster_name }}"
    operator_csr: "{{ __cluster_request.csr }}"
    operator_name: "{{ lookup('ansible.builtin.env', 'USER', default='operator') }}"
    operator_valid: "{{ warren_cluster_access_valid }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_signed_by_api
  when:
    - not ansible_check_mode
    - __cluster_request.needed
    - not __cluster_unreachable

- name: Store the certificate in the control node's context
  warren.core.warren_context:
    name: "{{ warren_cluster_name }}"
    cluster: "{{ warren_cluster_name }}"
    keep_current: true
    certificate: "{{ __cluster_operator.certificate }}"
    ca_certificate: "{{ __cluster_operator.ca_certificate }}"
    endpoints: "{{ __cluster_operator.endpoints }}"
  delegate_to: localhost
  run_once: true
  vars:
    __cluster_operator: >-
      {{ (__cluster_signed_on_manager if __cluster_unreachable else __cluster_signed_by_api).operator }}
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - not ansible_check_mode
    - __cluster_request.needed

# The context is valid, but the managers' addresses have changed since it was written. An older agent reports no
# public addresses, which leaves the context as it is.
- name: Store the managers' current endpoints in the control node's context
  warren.core.warren_context:
    name: "{{ warren_cluster_name }}"
    keep_current: true
    endpoints: >-
      {{ __cluster_seen.cluster.managers | map(attribute='public_address') | select('defined') | unique
         | map('regex_replace', '$', ':' ~ warren_cluster_api_port) }}
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - __cluster_unreachable
    - not __cluster_request.needed
