---
# warren playbook blue-green-service -e @examples/blue-green.yml -e version=1.6
service:
  name: shop
  image: "registry.example/shop:{{ version | default('1.6') }}"
  replicas: 4
  ports:
    - {name: http, target: 8080, published: 8080}
  health: {http: {path: /healthz}, interval: 2s}
blue_green_smoke: {http: {path: /healthz}}
blue_green_grace_period: 5m
