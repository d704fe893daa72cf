---
# Runs `web` in two peered clusters, each of which fails over to the other. Apply it once for each cluster:
#   warren playbook deploy-service -e @examples/federation/failover.yml \
#     -e "warren_context=east site=east peer=west registry=registry.example.com"
services:
  - name: web
    image: "{{ registry }}/hello:1"
    hostname: "{{ site }}"  # The page shows it.
    replicas: 2
    ports:
      - {name: http, target: 8080, published: 8080}
    health:
      http: {path: /healthz}
      interval: 1s
    export_to: ["{{ peer }}"]
imports:
  - name: web
    from: ["{{ peer }}"]
