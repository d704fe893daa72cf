---
__ingress_enabled: >-
  {{ lookup('warren.core.answers', warren_ingress='warren_edges' in group_names).warren_ingress }}
__ingress_runtime: "{{ ansible_facts.warren_host.runtime }}"
__ingress_directory: /var/lib/warren/edge
__ingress_package_unit: /etc/systemd/system/haproxy.service
