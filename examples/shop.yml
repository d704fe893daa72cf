---
# Several services in one file. One of them pulls its image with a registry secret:
#   warren playbook rotate-secret -e @examples/registry.yml
#   warren playbook deploy-service -e @examples/shop.yml --check --diff
services:
  - name: shop
    image: registry.example/shop:2
    replicas: 3
    ports:
      - {name: http, target: 8080, published: 8080}
    env:
      QUEUE: queue:5672

  - name: queue
    image: registry.example/queue:2
    resources:
      limits: {memory: 512MiB}
    stop_signal: SIGTERM
    stop_grace_period: 30s

  - name: mailer
    image: registry.example/mailer:1
    command: [mailer, --foreground]
    user: mail
    registry_secret: registry
