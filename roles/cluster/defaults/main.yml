---
# Name of the cluster, and of the context file on the control node; a DNS label.
warren_cluster_name: warren
# Networks, fixed when the cluster is created. None may hold an address that hosts already use.
warren_cluster_mesh_network: 10.86.0.0/16
warren_cluster_task_network: 10.88.0.0/14
# Prefix length of each node's part of the task network.
warren_cluster_task_subnet_prefix: 24
# Virtual addresses of services.
warren_cluster_vip_network: 10.92.0.0/16
# Ports, fixed when the cluster is created.
warren_cluster_api_port: 7443
warren_cluster_join_port: 7444
warren_cluster_raft_port: 7445
warren_cluster_mesh_port: 51820
# Settings that may change at any time.
warren_cluster_heartbeat_interval: 1s
warren_cluster_node_down_after: 5s
warren_cluster_task_history: 3
# Services are found as <service>.<domain>.
warren_cluster_dns_domain: warren.internal
# Addresses that answer for all other names; empty: each host asks those of its own resolver.
warren_cluster_dns_forwarders: []
# How long a stop waits for nodes to say that they send the task no more connections.
warren_cluster_drain_timeout: 3s
# Whom services answer that have no allow_from: open, every task; closed, their own tasks.
warren_cluster_default_access: open
# Port of the REST API and the browser's view on managers, such as 7442; 0: they are off.
warren_gateway_port: 0
# Networks of proxies in front of the edge nodes, whose X-Forwarded headers are trusted.
warren_trusted_proxies: []
# Settings of the edge nodes for all routes, such as {access_log: true}; see docs/ingress.md.
warren_ingress_settings: {}
# Account for the certificates of routes. Who gives an address accepts the authority's terms of
# service; empty: none are ordered.
warren_acme_email: ""
# Address of the authority's ACME directory; empty: Let's Encrypt.
warren_acme_directory: ""
# Certificates, as PEM, by which the authority's own server is known, beside the usual ones.
warren_acme_ca: ""
# Warren secret with the words KEY_ID HMAC_KEY, for authorities that bind accounts.
warren_acme_binding_secret: ""
# Program on managers, run as HOOK set|unset NAME VALUE; certificates for wildcards need it.
warren_acme_dns_hook: ""
# Kind of certificate, as the authority calls it.
warren_acme_profile: ""
# Largest packet of the mesh, 1280 to 1420; 0: the smallest that any node's underlay leaves.
warren_cluster_mesh_mtu: 0
# For how long the join tokens that a run makes are good.
warren_cluster_token_expiry: 30m
# For how long the certificate of this control node is good. It renews itself when it is used.
warren_cluster_access_valid: 30d
# For how many seconds to wait until a node is ready.
warren_cluster_wait_timeout: 120
# Passphrase of autolock, from a vault: managers that are locked are unlocked with it. Empty: not.
warren_cluster_unlock_key: ""
# Backup to make the cluster from when there is none, on the control node; empty to found a new one.
# restore.yml sets it.
warren_cluster_restore_from: ""
# Its passphrase; when empty, that in the environment variable WARREN_BACKUP_PASSPHRASE.
warren_cluster_restore_passphrase: ""
# Restore also while a manager of the cluster answers somewhere.
warren_cluster_restore_force: false

# Name of this host as a node; a DNS label.
warren_node_name: "{{ inventory_hostname | warren.core.node_name }}"
# Labels of the node, such as {zone: north, disk: ssd}, and its availability: active, pause or drain.
# When not set, what the cluster has is left as it is.
# warren_node_labels: {}
# warren_node_availability: active
# How often the node sends to each silent peer of the mesh, such as 10s behind some NATs; likewise.
# warren_node_mesh_keepalive: 25s
