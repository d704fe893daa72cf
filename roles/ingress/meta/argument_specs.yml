---
argument_specs:
  main:
    short_description: Set up the HTTP ingress proxy on a host
    description:
      - >-
        Installs HAProxy with a systemd unit separate from the distribution's. The worker writes its routing
        configuration.
    author: [The Warren authors]
    options:
      warren_ingress: &ingress
        description: Whether this host serves the routes of services on ports 80 and 443.
        type: raw
        default: "{{ 'warren_edges' in group_names }}"
      warren_ingress_addresses: &addresses
        description: >-
          The floating addresses, each of which one ingress node holds at a time. An entry is an IP address, or a
          mapping with C(address) and optionally C(interface), C(router_id) and C(prefer).
        type: raw
        default: []
      warren_ingress_takeover_hook: &hook
        description: The path on the control node of a program that a node runs when it takes a floating address over.
        type: path
        default: ""
      warren_bundle:
        description: >-
          The offline bundle to install from, on the control node. If empty, hosts install from their package
          repositories.
        type: path
        default: ""
      warren_bundle_host_dir:
        description: The directory in which a host stores its part of the bundle.
        type: path
        default: /opt/warren/bundle

  node:
    short_description: Register ingress nodes with the cluster, and clean up former ones
    description:
      - >-
        Runs after the hosts have joined. A host that is no longer an ingress node releases its ports and deletes
        its certificate keys.
    author: [The Warren authors]
    options:
      warren_ingress: *ingress
      warren_ingress_addresses: *addresses
      warren_ingress_takeover_hook: *hook
      warren_node_proxies:
        description: Whether to install HAProxy for the service mesh, so that the host can run tasks with a proxy.
        type: raw
        default: true
      warren_cluster_name:
        description: The name of the cluster and of its context on the control node.
        type: str
        default: warren
      warren_node_name:
        description: The node name of this host.
        type: str
        default: "{{ inventory_hostname | warren.core.node_name }}"

  absent:
    short_description: Remove the ingress proxy and its certificate keys from a host
    description:
      - Use this for hosts that leave the cluster.
    author: [The Warren authors]
    options: {}
