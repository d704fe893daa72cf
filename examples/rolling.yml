---
# warren playbook deploy-service -e @examples/rolling.yml -e version=1.6
service:
  name: shop
  image: "registry.example/shop:{{ version | default('1.6') }}"
  replicas: 10
  ports:
    - {name: http, target: 8080, published: 8080}
  health: {http: {path: /healthz}, interval: 2s}
  update:
    parallelism: 25%
    delay: 5s
    monitor: 10s
    max_failure_ratio: 0.1
    on_failure: rollback
