---
# The maximum clock difference between a host and the control node, in seconds.
warren_preflight_max_clock_skew: 5
# The minimum memory of a host, in MiB.
warren_preflight_min_memory_mb: 512
# The minimum free space in /var/lib on a host that is not a node yet, in MiB.
warren_preflight_min_disk_mb: 2048
# What to do if a firewall that Warren does not manage blocks its traffic: `refuse` the host, `warn` or `ignore`.
warren_preflight_foreign_firewalls: refuse
# What to do if nodes of an existing cluster cannot reach each other through the mesh: `refuse` to continue,
# `warn` or `ignore`.
warren_preflight_mesh: warn
# Whether to accept a host in FIPS mode, although WireGuard and Warren's other cryptography are not FIPS
# validated.
warren_preflight_allow_fips: false
# The Debian releases that can use the system runtime.
warren_preflight_releases: [bookworm, trixie]
# The source of containerd, Python and the other programs of a node: `system` for Debian's packages, or
# `portable` for a self-contained directory under /opt/warren. With `auto`, a node keeps the runtime that it
# has, and a new host gets `system` if it runs one of warren_preflight_releases.
warren_runtime: auto

# Whether Warren adds its rules to the host's firewall, and in which firewalld zones. See the firewall role.
warren_manage_firewall: true
warren_firewall_zones: []
# Whether this host serves the routes of services on ports 80 and 443.
warren_ingress: "{{ 'warren_edges' in group_names }}"
# Whether to install HAProxy for the service mesh, so that the host can run tasks with a proxy.
warren_node_proxies: true
# The address at which other nodes reach this host: an IPv4 address, or a name that the host can resolve.
warren_advertise_address: "{{ ansible_host | default(inventory_hostname) }}"
# The node name of this host. It must be a DNS label.
warren_node_name: "{{ inventory_hostname | warren.core.node_name }}"
# The name of the cluster and of its context on the control node.
warren_cluster_name: warren
# These networks cannot be changed after the cluster is created. They must not overlap each other or the
# hosts' networks.
warren_cluster_mesh_network: 10.86.0.0/16
warren_cluster_task_network: 10.88.0.0/14
warren_cluster_extra_task_networks: []
warren_cluster_vip_network: 10.92.0.0/16
# These ports cannot be changed after the cluster is created.
warren_cluster_api_port: 7443
warren_cluster_join_port: 7444
warren_cluster_raft_port: 7445
warren_cluster_mesh_port: 51820
# The port of the REST API and the dashboard on managers, such as 7442. 0 disables both.
warren_gateway_port: 0
# The settings for links to peered clusters. See the cluster role.
# warren_node_border: false
# warren_cluster_link_network: 10.94.0.0/15
# warren_cluster_border_port: 51821
