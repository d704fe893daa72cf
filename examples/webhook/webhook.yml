---
# A validating webhook that runs in the cluster, and its admission policy (docs/extend/admission.md):
#   warren apply -f examples/webhook
configs:
  change-ticket: {src: webhook.py}
services:
  change-ticket:
    image: docker.io/library/python:3.15-alpine
    command: [python3, /webhook.py]
    init: true
    user: "65534"
    replicas: 2
    configs: [{name: change-ticket, target: /webhook.py}]
    ports: [{target: 8000}]
    health: {tcp: {}}
    allow_from: [change-ticket]  # no other service; managers can always connect
admission_policies:
  change-ticket:
    kinds: [service]
    when: "service.stack == 'shop'"
    webhook: {service: change-ticket, port: 8000}
