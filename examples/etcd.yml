---
# A three-member etcd cluster. Each member keeps its name and its volume (docs/storage/stateful-services.md):
#   warren apply -f examples/etcd.yml
# Other services connect to http://etcd:2379.
service:
  name: etcd
  image: quay.io/coreos/etcd:v3.5.16
  replicas: 3
  stateful: true
  placeholders: true
  env:
    ETCD_NAME: m$(WARREN_SLOT)
    ETCD_DATA_DIR: /var/lib/etcd
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_ADVERTISE_CLIENT_URLS: http://$(WARREN_SLOT).tasks.etcd:2379
    ETCD_INITIAL_ADVERTISE_PEER_URLS: http://$(WARREN_SLOT).tasks.etcd:2380
    ETCD_INITIAL_CLUSTER: m1=http://1.tasks.etcd:2380,m2=http://2.tasks.etcd:2380,m3=http://3.tasks.etcd:2380
  mounts:
    - {source: etcd-data, target: /var/lib/etcd, per_slot: true, mode: "0700"}
  ports:
    - {name: client, target: 2379}
  health: {http: {path: /health}, interval: 2s, retries: 10, start_period: 5m}
  placement: {max_per_node: 1}
  update: {min_healthy: 2}
