---
- name: Configure the service
  ansible.builtin.import_tasks: service.yml
  when: __etcd_stays

# Stopped members start together, because none of them is healthy without a quorum.
- name: Start the existing etcd members, or the first one
  warren.core.warren_etcd_member:
    state: "{{ 'created' if __etcd_plan.creates else 'started' }}"
    name: "{{ inventory_hostname }}"
    client_url: "{{ __etcd_host.client_url }}"
    peer_url: "{{ __etcd_host.peer_url }}"
    configuration: "{{ __etcd_configuration }}"
    wait_timeout: "{{ warren_etcd_wait_timeout }}"
  when: __etcd_stays and inventory_hostname not in __etcd_plan.empty

- name: Enable authentication in etcd, and remove the members that leave or have lost their data
  warren.core.warren_etcd_cluster:
    endpoints: "{{ __etcd_plan.endpoints }}"
    hosts: "{{ __etcd_plan.peer_urls }}"
    empty: "{{ __etcd_plan.empty }}"
    remove: "{{ __etcd_remove }}"
    wait_timeout: "{{ warren_etcd_wait_timeout }}"
  delegate_to: "{{ __etcd_plan.admin or inventory_hostname }}"
  run_once: true
  any_errors_fatal: true
  when: __etcd_exists

# Each member first checks the health of the others, so a failure here also stops the remaining ones.
- name: Add or restart the etcd members one at a time
  warren.core.warren_etcd_member:
    state: joined
    name: "{{ inventory_hostname }}"
    client_url: "{{ __etcd_host.client_url }}"
    peer_url: "{{ __etcd_host.peer_url }}"
    configuration: "{{ __etcd_configuration }}"
    endpoints: "{{ __etcd_plan.endpoints }}"
    wait_timeout: "{{ warren_etcd_wait_timeout }}"
  throttle: 1
  when: __etcd_stays and not (__etcd_plan.creates and inventory_hostname == __etcd_plan.admin)
