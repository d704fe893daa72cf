---
# A global service: one task on every node with an SSD. Matching nodes that join get a task automatically.
# warren playbook deploy-service -e @examples/exporter.yml -e version=1.9
service:
  name: exporter
  mode: global
  image: "registry.example/exporter:{{ version | default('1.9') }}"
  ports:
    - {name: metrics, target: 9100, published: 9100, mode: host}
  health: {http: {path: /metrics}, interval: 5s}
  resources:
    limits: {memory: 64MiB, cpus: 0.2}
    reservations: {memory: 32MiB}
  placement:
    constraints:
      - node.labels.disk == ssd
  update:
    parallelism: 25%
    monitor: 10s
