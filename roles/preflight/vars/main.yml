---
__preflight_options: >-
  {{ lookup('warren.core.answers', warren_preflight_releases=['bookworm', 'trixie'],
            warren_cluster_extra_task_networks=[], warren_manage_firewall=true, warren_firewall_zones=[],
            warren_ingress='warren_edges' in group_names, warren_node_proxies=true,
            warren_node_border=false, warren_cluster_border_port=0, warren_cluster_link_network='') }}
__preflight_addresses: >-
  {{ warren_ingress_addresses | default([])
     | warren.core.floating_addresses(hook=warren_ingress_takeover_hook | default(''))
     if __preflight_options.warren_ingress else [] }}
__preflight_public_ports: >-
  {{ [warren_cluster_api_port, warren_cluster_join_port]
     + ([warren_gateway_port] if warren_gateway_port | int else []) }}
__preflight_manager_ports: "{{ __preflight_public_ports + [warren_cluster_raft_port] }}"
__preflight_networks:
  warren_cluster_mesh_network: "{{ warren_cluster_mesh_network }}"
  warren_cluster_task_network: "{{ warren_cluster_task_network }}"
  warren_cluster_vip_network: "{{ warren_cluster_vip_network }}"
__preflight_border_port: >-
  {{ (__preflight_options.warren_cluster_border_port or 51821) if __preflight_options.warren_node_border else 0 }}
# The default link network must not concern a cluster that never peers.
__preflight_link_network: >-
  {{ {'warren_cluster_link_network': __preflight_options.warren_cluster_link_network or '10.94.0.0/15'}
     if __preflight_options.warren_cluster_link_network or __preflight_options.warren_node_border else {} }}
# Preflight checks that no installed package conflicts with these, which include dependencies.
__preflight_packages:
  - conntrack
  - containerd
  - containernetworking-plugins
  - iproute2
  - nftables
  - runc
  - wireguard-tools
__preflight_members: "{{ (ansible_play_hosts | warren.core.hosts_by_answer(hostvars)).members }}"
__preflight_mesh_message: >-
  {{ __preflight_mesh.problems | default(['the mesh was not tested']) | join('; ') | default('the mesh is healthy', true)
     ~ (' (a sample of the links was tested)' if __preflight_mesh.sampled | default(false) else '') }}
