---
- name: Create etcd's CA
  warren.core.warren_etcd_certificates:
    address: "{{ __etcd_host.address }}"
    days: "{{ warren_etcd_certificate_days }}"
  when: not __etcd_plan.ca_host and inventory_hostname == __etcd_plan.admin

# Every member has the CA, so that any of them can be lost. The control node does not store its key.
- name: Read etcd's CA for the new members
  ansible.builtin.slurp:
    src: /etc/warren-etcd/{{ item }}
  loop: [ca.crt, ca.key]
  delegate_to: "{{ __etcd_plan.ca_host or __etcd_plan.admin or inventory_hostname }}"
  run_once: true
  no_log: true
  register: __etcd_ca
  when: not ansible_check_mode and __etcd_plan.hosts.values() | rejectattr('ca') | length > 0

- name: Issue or renew the etcd member's certificates
  warren.core.warren_etcd_certificates:
    address: "{{ __etcd_host.address }}"
    days: "{{ warren_etcd_certificate_days }}"
    ca_certificate: "{{ __etcd_ca.results[0].content | b64decode if __etcd_needs_ca else omit }}"
    ca_key: "{{ __etcd_ca.results[1].content | b64decode if __etcd_needs_ca else omit }}"
  vars:
    __etcd_needs_ca: "{{ not (ansible_check_mode or __etcd_host.ca) }}"
  when: __etcd_stays
