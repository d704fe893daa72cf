---
# Whether this host serves the routes of services on ports 80 and 443. By default, hosts in the warren_edges
# group do. Set it to `true` for all hosts to make every node an ingress node.
warren_ingress: "{{ 'warren_edges' in group_names }}"
# The floating addresses, each of which one ingress node holds at a time. An entry is an IP address, or a mapping
# with `address` and optionally `interface`, `router_id` and `prefer`. Set it for all hosts.
warren_ingress_addresses: []
# The path on the control node of a program that a node runs when it takes a floating address over.
warren_ingress_takeover_hook: ""
# Whether to install HAProxy for the service mesh, so that the host can run tasks with a proxy.
warren_node_proxies: true

# The name of the cluster and of its context on the control node.
warren_cluster_name: warren
# The node name of this host.
warren_node_name: "{{ inventory_hostname | warren.core.node_name }}"

# The offline bundle to install from, on the control node. If empty, hosts install from their package
# repositories.
warren_bundle: ""
# The directory in which a host stores its part of the bundle.
warren_bundle_host_dir: /opt/warren/bundle
