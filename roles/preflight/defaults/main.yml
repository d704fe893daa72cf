---
# By how many seconds a host's clock may differ from the control node's.
warren_preflight_max_clock_skew: 5
# Memory a host must have, in MiB.
warren_preflight_min_memory_mb: 512
# Space that must be free in /var/lib of a host that is no node yet, in MiB.
warren_preflight_min_disk_mb: 2048
# What to do if ufw lacks rules that Warren needs, or another packet filter (Docker, firewalld) drops
# forwarded packets: `refuse` such hosts, `warn`, or `ignore` it.
warren_preflight_foreign_firewalls: refuse
# What to do when nodes of the cluster, if there is one, do not reach each other through the mesh:
# `refuse` to go on, `warn`, or `ignore` it.
warren_preflight_mesh: warn
# Debian releases that are supported.
warren_preflight_releases: [bookworm, trixie]

# Whether this host serves the routes of services, on its ports 80 and 443.
warren_ingress: "{{ 'warren_edges' in group_names }}"
# Address by which other nodes reach this host: an IPv4 address, or a name that the host resolves.
warren_advertise_address: "{{ ansible_host | default(inventory_hostname) }}"
# Name of the node; a DNS label.
warren_node_name: "{{ inventory_hostname | warren.core.node_name }}"
# Name of the cluster, and of its context on the control node.
warren_cluster_name: warren
# Networks, fixed when the cluster is created. None may overlap another or what hosts have.
warren_cluster_mesh_network: 10.86.0.0/16
warren_cluster_task_network: 10.88.0.0/14
warren_cluster_vip_network: 10.92.0.0/16
# Ports of the cluster, fixed when it is created.
warren_cluster_api_port: 7443
warren_cluster_join_port: 7444
warren_cluster_raft_port: 7445
warren_cluster_mesh_port: 51820
# Port of the REST API and the browser's view on managers; 0: they are off.
warren_gateway_port: 0
