---
__ingress_enabled: >-
  {{ lookup('warren.core.answers', warren_ingress='warren_edges' in group_names).warren_ingress }}
__ingress_runtime: "{{ ansible_facts.warren_host.runtime }}"
__ingress_directory: /var/lib/warren/edge
__ingress_package_unit: /etc/systemd/system/haproxy.service
__ingress_hook_source: "{{ warren_ingress_takeover_hook | default('', true) }}"
__ingress_node_name: "{{ ansible_facts.warren_host.member.name | default(warren_node_name | string) }}"
__ingress_addresses: >-
  {{ lookup('warren.core.answers', warren_ingress_addresses=[]).warren_ingress_addresses
     | warren.core.floating_addresses([inventory_hostname, warren_node_name], __ingress_hook_source)
     if __ingress_enabled else [] }}
__ingress_settings: /etc/warren/floating-addresses.json
__ingress_run: /run/warren/keepalived
__ingress_keepalived_unit: /etc/systemd/system/warren-keepalived.service
__ingress_hook: /etc/warren/takeover-hook
__ingress_hook_unit: /etc/systemd/system/warren-takeover@.service
__ingress_unsettled: >-
  {{ __ingress_nodes.nodes | warren.core.unsettled_addresses(__ingress_node_name, __ingress_addresses) }}
