---
__firewall_answers: >-
  {{ lookup('warren.core.answers', warren_manage_firewall=true, warren_firewall_zones=[],
            warren_cluster_extra_task_networks=[], warren_ingress='warren_edges' in group_names,
            warren_node_border=ansible_facts.warren_host.border | default(false), warren_cluster_border_port=0) }}
__firewall_manager_ports: >-
  {{ [warren_cluster_api_port, warren_cluster_join_port]
     + ([warren_gateway_port] if warren_gateway_port | int else []) }}
__firewall_node:
  tcp_ports: "{{ __firewall_manager_ports if 'warren_managers' in group_names else [] }}"
  outgoing_tcp_ports: ["{{ warren_cluster_api_port }}", "{{ warren_cluster_join_port }}"]
  udp_ports: ["{{ warren_cluster_mesh_port }}"]
  edge: "{{ __firewall_answers.warren_ingress }}"
  vrrp: >-
    {{ __firewall_answers.warren_ingress
       and warren_ingress_addresses | default([]) | warren.core.floating_addresses | length > 0 }}
  border_port: >-
    {{ (__firewall_answers.warren_cluster_border_port or 51821) if __firewall_answers.warren_node_border else 0 }}
  mesh_network: "{{ warren_cluster_mesh_network }}"
  task_networks: "{{ [warren_cluster_task_network] + __firewall_answers.warren_cluster_extra_task_networks }}"
# The mesh role passes __mesh_firewall, because a host in a standalone mesh needs less than a node.
__firewall_needs: "{{ __mesh_firewall if __mesh_firewall is defined else __firewall_node }}"
# A member that has left the group keeps its ports until it is removed from etcd.
__firewall_has_etcd: "{{ '/etc/warren-etcd' in ansible_facts.warren_host.paths | default({}) }}"
__firewall_etcd_ports: >-
  {{ [warren_etcd_client_port | default(2379), warren_etcd_peer_port | default(2380)]
     if 'warren_etcd' in group_names or __firewall_has_etcd else [] }}
