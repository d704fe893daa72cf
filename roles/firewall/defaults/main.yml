---
# Whether to add Warren's rules to the host's firewalls. If false, the commands are only printed.
warren_manage_firewall: true
# The firewalld zones in which to open ports. If empty, they are detected from the host's addresses.
warren_firewall_zones: []

# Whether this host serves the routes of services on ports 80 and 443.
warren_ingress: "{{ 'warren_edges' in group_names }}"
# The networks and ports of the cluster. See the cluster role.
warren_cluster_mesh_network: 10.86.0.0/16
warren_cluster_task_network: 10.88.0.0/14
warren_cluster_extra_task_networks: []
warren_cluster_api_port: 7443
warren_cluster_join_port: 7444
warren_cluster_mesh_port: 51820
warren_gateway_port: 0
# The name of the mesh interface.
warren_wireguard_interface: warren0
# The settings for links to peered clusters. See the cluster role.
# warren_node_border: false
# warren_cluster_border_port: 51821
