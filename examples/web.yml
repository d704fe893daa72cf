---
# warren playbook deploy-service -e @examples/web.yml -e version=1.5
service:
  name: web
  image: "registry.example/web:{{ version | default('1.5') }}"
  replicas: 3
  ports:
    - {name: http, target: 8080, published: 8080}
  env:
    LOG_LEVEL: info
  resources:
    limits: {memory: 256MiB, cpus: 0.5, pids: 100}
    reservations: {memory: 64MiB, cpus: 0.1}
  placement:
    constraints:
      - node.labels.zone == north
    max_per_node: 2
  restart: {delay: 1s, backoff: 2, max_delay: 1m}
  stop_grace_period: 10s
  labels:
    team: shop
