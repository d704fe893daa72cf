---
# One public name on two peered clusters. West orders the certificate, so it needs the cluster's acme.email.
#   warren --context west apply -f examples/federation/public-name-west.yml
services:
  shop:
    image: registry.example/hello:1
    env: {VERSION: west}  # The page shows which cluster responded.
    ports: [{target: 8080}]
    health: {http: {path: /healthz}, interval: 1s}
    export_to: [east]
    routes:
      - {host: shop.example, tls_export_to: [east]}
imports:
  shop: {from: [east]}
