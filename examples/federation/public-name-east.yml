---
# One public name on two peered clusters. East imports the certificate, and answers west's ACME challenges.
# Apply this file first, so that west's first order succeeds whichever cluster the CA asks.
#   warren --context east apply -f examples/federation/public-name-east.yml
services:
  shop:
    image: registry.example/hello:1
    env: {VERSION: east}  # The page shows which cluster responded.
    ports: [{target: 8080}]
    health: {http: {path: /healthz}, interval: 1s}
    export_to: [west]
    routes:
      - {host: shop.example, tls_from: west}
imports:
  shop: {from: [west]}
