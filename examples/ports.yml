---
# warren playbook deploy-service -e @examples/ports.yml
services:
  # Published on port 8080 of every node, and reachable as shop.warren.internal:8080 inside the cluster.
  - name: shop
    image: registry.example/shop:1.0
    replicas: 4
    ports:
      - {name: http, target: 8080, published: 8080}
    affinity: source  # sticky sessions by client address
    health: {http: {path: /healthz}}
  # Published only on the nodes that run it, which preserves the client address.
  - name: syslog
    image: registry.example/syslog:1.0
    replicas: 2
    ports:
      - {name: syslog, target: 1514, published: 514, protocol: udp, mode: host}
    placement: {max_per_node: 1}
