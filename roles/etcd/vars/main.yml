---
__etcd_options: >-
  {{ lookup('warren.core.answers', etcd_remove=[], etcd_defragment=false, warren_etcd_extra_arguments=[],
            etcd_force=false) }}
__etcd_remove: "{{ __etcd_options.etcd_remove | map('string') }}"
__etcd_members: "{{ groups['warren_etcd'] + __etcd_remove | select('in', groups['all']) }}"
__etcd_host: "{{ __etcd_plan.hosts[inventory_hostname] }}"
__etcd_stays: "{{ inventory_hostname not in __etcd_remove }}"
__etcd_unit: "{{ lookup('ansible.builtin.template', 'warren-etcd.service.j2') }}"
__etcd_configuration: "{{ (__etcd_unit ~ __etcd_programs.id) | hash('sha256') }}"
# In check mode, a new etcd cannot be queried.
__etcd_exists: "{{ not (ansible_check_mode and __etcd_plan.creates) }}"
