---
# The storage engine of a new or restored cluster: raft or etcd. move-store.yml changes that of an existing one.
warren_store: raft
# The client URLs of an existing etcd, such as https://etcd1.example:2379.
warren_etcd_endpoints: []
# The CA certificate of the existing etcd, on the control node.
warren_etcd_ca_file: ""
# The client certificate for the existing etcd, on the control node.
warren_etcd_cert_file: ""
# The private key of that certificate, on the control node. It can be encrypted with Ansible Vault.
warren_etcd_key_file: ""
# The user for the existing etcd.
warren_etcd_username: ""
# The password of that user. Keep it in Ansible Vault.
warren_etcd_password: ""
# The prefix of the cluster's keys.
warren_etcd_prefix: /warren/{{ warren_cluster_name }}
# The leading manager's lease, in seconds. 0 means 1 for the group warren_etcd, and otherwise 2.
warren_etcd_lease_seconds: 0
# etcd's storage quota. 0 means 8 GiB for the group warren_etcd, and 2 GiB for an existing etcd.
warren_etcd_quota_bytes: 0
# The lifetime of the certificates that Warren issues for etcd. A run renews those with less than half of it left.
warren_etcd_certificate_days: 1825
# The number of seconds to wait for etcd in each step.
warren_etcd_wait_timeout: 60
# The name of the cluster.
warren_cluster_name: warren
# The node name of this host.
warren_node_name: "{{ inventory_hostname | warren.core.node_name }}"
