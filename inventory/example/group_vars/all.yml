---
# Cluster-wide variables. See docs/reference/roles.md for all variables and their defaults.
warren_cluster_name: example

# Install from an offline bundle built by `ansible-playbook bundle.yml`. Without a bundle, hosts install from
# their own Debian mirrors and Python package index.
# warren_bundle: /srv/warren-bundle

# Run the ingress proxy on every node, not only on those in the warren_edges group.
# warren_ingress: true

# List the registries whose certificates are not signed by a public CA.
# warren_containerd_registries:
#   - host: registry.example:5000
#     ca_certificate: "{{ lookup('file', 'registry-ca.pem') }}"

# These networks cannot be changed after the cluster is created. They must not overlap the hosts' networks.
# warren_cluster_mesh_network: 10.86.0.0/16
# warren_cluster_task_network: 10.88.0.0/14
