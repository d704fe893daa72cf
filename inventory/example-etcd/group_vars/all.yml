---
warren_store: etcd

# To use an existing etcd, remove the group warren_etcd, and set these instead:
# warren_etcd_endpoints: [https://etcd1.example:2379, https://etcd2.example:2379, https://etcd3.example:2379]
# warren_etcd_ca_file: "{{ inventory_dir }}/../etcd/ca.crt"
# warren_etcd_cert_file: "{{ inventory_dir }}/../etcd/warren.crt"
# warren_etcd_key_file: "{{ inventory_dir }}/../etcd/warren.key"
