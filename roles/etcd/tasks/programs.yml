---
- name: Build etcd's programs unless there is a bundle
  ansible.builtin.import_role:
    name: warren.core.bundle
    tasks_from: etcd

# Without a bundle, a host keeps its programs, whatever the control node has cached.
- name: Install etcd's programs
  warren.core.warren_etcd_programs:
    bundle: "{{ warren_bundle or warren_bundle_cache ~ '/etcd-' ~ __etcd_host.architecture }}"
    architecture: "{{ __etcd_host.architecture }}"
    update: "{{ warren_bundle | length > 0 or __bundle_refreshes_runtime }}"
  register: __etcd_programs
  when: __etcd_stays
