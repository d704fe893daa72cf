---
# The name of the cluster and of its context on the control node. It must be a DNS label.
warren_cluster_name: warren
# The storage engine of a new or restored cluster. move-store.yml changes that of an existing one.
warren_store: raft
# These networks cannot be changed after the cluster is created. They must not contain addresses that the
# hosts already use.
warren_cluster_mesh_network: 10.86.0.0/16
warren_cluster_task_network: 10.88.0.0/14
# The prefix length of each node's subnet of the task network.
warren_cluster_task_subnet_prefix: 24
# The network for the virtual IP addresses of services.
warren_cluster_vip_network: 10.92.0.0/16
# These ports cannot be changed after the cluster is created.
warren_cluster_api_port: 7443
warren_cluster_join_port: 7444
warren_cluster_raft_port: 7445
warren_cluster_mesh_port: 51820
# More task networks, for the nodes that do not fit into the first one. You can add one at any time, and remove
# one that no node uses.
warren_cluster_extra_task_networks: []
# These settings can be changed at any time.
warren_cluster_heartbeat_interval: 1s
warren_cluster_node_down_after: 5s
warren_cluster_task_history: 3
# The DNS domain of services, which resolve as <service>.<domain>.
warren_cluster_dns_domain: warren.internal
# The upstream DNS servers for all other names. If empty, each host uses those of its own resolver.
warren_cluster_dns_forwarders: []
# How long a stopping task waits for all nodes to confirm that they no longer send it connections.
warren_cluster_drain_timeout: 3s
# The lifetime of the certificates of tasks with an identity or a proxy, from 30s to 365d. 0s means seven days.
warren_cluster_identity_lifetime: 0s
# Which tasks may connect to a service without allow_from: all tasks (open), or only its own (closed).
warren_cluster_default_access: open
# Whether to keep tasks from link-local services and from the nodes' private ports. If unset, a new cluster
# does, and an existing one is left unchanged.
# warren_cluster_protect_nodes: true
# `node`, or the key of a node label, if the cluster should survive the loss of any one of these. If unset, the cluster
# is left unchanged. See docs/operate/outage-plans.md.
# warren_cluster_survive_loss_of: zone
# The target and schedule for off-site backups of the cluster's state. See docs/operate/scheduled-backups.md.
warren_state_backup: {}
# The notification channels and the heartbeat, and the URLs for their secrets, by name. Keep the URLs in Ansible
# Vault. If unset, the cluster is left unchanged. See docs/monitor/notifications.md.
# warren_notifications: {channels: [{secret: ops-chat}], heartbeat_secret: uptime}
# warren_notification_urls: {ops-chat: "{{ vault_chat_url }}", uptime: "{{ vault_uptime_url }}"}
# The port of the REST API and the dashboard on managers, such as 7442. 0 disables both.
warren_gateway_port: 0
# The stacks that credentials can be limited to, with their grants and quotas. If unset, the cluster is left
# unchanged, and {} removes them. See docs/security/stacks.md.
# warren_stacks: {shop: {hosts: [shop.example], quota: {memory: 32GiB}}}
# The OpenID Connect providers with which people and pipelines sign in. They need the gateway. If unset, the
# cluster is left unchanged, and [] removes them. See docs/security/single-sign-on.md.
# warren_identity_providers: []
# The networks of proxies in front of the ingress nodes. Their X-Forwarded headers are trusted.
warren_trusted_proxies: []
# Ingress settings for all routes, such as {access_log: true}. See docs/networking/ingress.md.
warren_ingress_settings: {}
# The email address of the ACME account for route certificates. By setting it, you accept the CA's terms of
# service. If empty, no certificates are ordered.
warren_acme_email: ""
# The URL of the ACME directory. If empty, Let's Encrypt is used.
warren_acme_directory: ""
# Additional CA certificates, in PEM format, for verifying the ACME server.
warren_acme_ca: ""
# The Warren secret that contains "KEY_ID HMAC_KEY", for CAs that require external account binding.
warren_acme_binding_secret: ""
# The zones whose hosts are validated with DNS-01, each with its provider and credentials. See
# docs/networking/dns-01.md.
warren_acme_dns: []
# The wildcard certificates to order. The routes that they cover are served with them.
warren_acme_wildcards: []
# Your own program on managers for DNS-01 challenges, run as `HOOK set|unset NAME VALUE`. If empty, the
# providers in warren_acme_dns are used.
warren_acme_dns_hook: ""
# The name of the ACME certificate profile to request.
warren_acme_profile: ""
# The mesh MTU, from 1280 to 9000. If 0, it is derived from the smallest underlay MTU of any node.
warren_cluster_mesh_mtu: 0
# The lifetime of the join tokens that a run creates.
warren_cluster_token_expiry: 30m
# The lifetime of the control node's client certificate. It is renewed automatically when used.
warren_cluster_access_valid: 30d
# The number of seconds to wait for a node to be ready.
warren_cluster_wait_timeout: 120
# Whether to test each new or changed node with a throwaway task.
warren_cluster_check: true
# The number of seconds after which a step of that test fails.
warren_cluster_check_timeout: 30
# The autolock passphrase, used to unlock locked managers. Keep it in Ansible Vault. If empty, managers are
# not unlocked.
warren_cluster_unlock_key: ""
# The backup on the control node to restore if no cluster exists. If empty, a new cluster is created.
# restore.yml sets this variable.
warren_cluster_restore_from: ""
# The passphrase of the backup. If empty, the environment variable WARREN_BACKUP_PASSPHRASE is used.
warren_cluster_restore_passphrase: ""
# A file on the control node that contains the passphrase, as an alternative.
warren_cluster_restore_passphrase_file: ""
# Whether to restore even if a manager of the original cluster still responds.
warren_cluster_restore_force: false

# The node name of this host. It must be a DNS label.
warren_node_name: "{{ inventory_hostname | warren.core.node_name }}"
# The node's labels, such as {zone: north, disk: ssd}, and its availability: active, pause or drain. If unset,
# the values in the cluster are left unchanged.
# warren_node_labels: {}
# warren_node_availability: active
# The WireGuard keepalive interval, such as 10s behind some NATs. If unset, it is also left unchanged.
# warren_node_mesh_keepalive: 25s

# The settings for links to peered clusters. If they are unset, the values in the cluster are left unchanged.
# One or two border nodes carry the traffic, and peers reach them at warren_node_border_address if it is set.
# warren_node_border: false
# warren_node_border_address: ""
# warren_cluster_link_network: 10.94.0.0/15
# warren_cluster_border_port: 51821
# The settings of the agent role. Only `volumes_dir` is read here.
warren_agent_config: {}
