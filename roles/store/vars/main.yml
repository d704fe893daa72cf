---
__store_options: "{{ lookup('warren.core.answers', warren_etcd_endpoints=[]) }}"
__store_has_group: "{{ groups['warren_etcd'] | default([]) | length > 0 }}"
__store_prefix: "{{ warren_etcd_prefix | regex_replace('/$', '') }}"
__store_node: >-
  {{ __store_host.manager.name | default(ansible_facts.warren_host.member.name, true)
     | default(warren_node_name | string) }}
# The files of an existing etcd on the control node, by their keys in etcd.toml.
__store_sources: >-
  {{ {'ca_file': warren_etcd_ca_file, 'cert_file': warren_etcd_cert_file, 'key_file': warren_etcd_key_file}
     | dict2items | selectattr('value') | items2dict }}
__store_paths:
  ca_file: /etc/warren/etcd/ca.crt
  cert_file: /etc/warren/etcd/{{ 'manager' if __store_has_group else 'client' }}.crt
  key_file: /etc/warren/etcd/{{ 'manager' if __store_has_group else 'client' }}.key
# Check mode has not added or removed members, so the endpoints are adjusted by the plan.
__store_voters: >-
  {{ __store_user.endpoints if not ansible_check_mode
     else (__store_user.endpoints | default([])
           + __store_etcd.hosts | dictsort | map('last') | map(attribute='client_url'))
          | reject('in', __store_etcd.uninstall | map('extract', __store_etcd.hosts, 'client_url')) }}
__store_endpoints: >-
  {{ (__store_voters | select('eq', __store_etcd.hosts[inventory_hostname].client_url | default(''))
      + __store_voters | sort) | unique if __store_has_group else __store_options.warren_etcd_endpoints }}
