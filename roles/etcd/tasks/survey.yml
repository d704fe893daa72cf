---
# Queries all etcd hosts and managers, including those that --limit excludes.
- name: Query the etcd hosts and the managers
  warren.core.warren_etcd_info:
    address: >-
      {{ hostvars[item].warren_etcd_address | default(hostvars[item].warren_advertise_address, true)
         | default(hostvars[item].ansible_host) | default(item) if item in __etcd_members else omit }}
    client_port: "{{ warren_etcd_client_port }}"
    peer_port: "{{ warren_etcd_peer_port }}"
  delegate_to: "{{ item }}"
  loop: "{{ (__etcd_members + groups['warren_managers'] | default([])) | unique }}"
  run_once: true
  register: __etcd_answers
  # An unreachable host is a valid result. Without ignore_errors, it would abort a run_once task.
  ignore_unreachable: true
  ignore_errors: true
