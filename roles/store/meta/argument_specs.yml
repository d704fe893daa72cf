---
argument_specs:
  main:
    short_description: Give a manager access to etcd
    description:
      - >-
        Writes the endpoints and credentials with which a manager reaches etcd. It restarts nothing, and does not
        change the storage engine of a cluster.
    author: [The Warren authors]
    options:
      warren_store:
        description: >-
          The storage engine of a new or restored cluster: raft or etcd. move-store.yml changes that of an existing
          one.
        type: str
        default: raft
      warren_etcd_endpoints:
        description: The client URLs of an existing etcd, such as https://etcd1.example:2379.
        type: raw
        default: []
      warren_etcd_ca_file:
        description: The CA certificate of the existing etcd, on the control node.
        type: str
        default: ""
      warren_etcd_cert_file:
        description: The client certificate for the existing etcd, on the control node.
        type: str
        default: ""
      warren_etcd_key_file:
        description: The private key of that certificate, on the control node. It can be encrypted with Ansible Vault.
        type: str
        default: ""
      warren_etcd_username:
        description: The user for the existing etcd.
        type: str
        default: ""
      warren_etcd_password:
        description: The password of that user. Keep it in Ansible Vault.
        type: str
        default: ""
        no_log: true
      warren_etcd_prefix:
        description: The prefix of the cluster's keys.
        type: str
        default: /warren/{{ warren_cluster_name }}
      warren_etcd_lease_seconds:
        description: The leading manager's lease, in seconds. 0 means 1 for the group warren_etcd, and otherwise 2.
        type: int
        default: 0
      warren_etcd_quota_bytes:
        description: etcd's storage quota. 0 means 8 GiB for the group warren_etcd, and 2 GiB for an existing etcd.
        type: int
        default: 0
      warren_etcd_certificate_days:
        description: >-
          The lifetime of the certificates that Warren issues for etcd. A run renews those with less than half of it
          left.
        type: int
        default: 1825
      warren_etcd_wait_timeout:
        description: The number of seconds to wait for etcd in each step.
        type: int
        default: 60
      warren_cluster_name:
        description: The name of the cluster.
        type: str
        default: warren
