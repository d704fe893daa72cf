---
# `make deploy` replaces the image's tag with the version that it has built. See README.md for the two secrets.
service:
  name: hello
  image: hello:dev
  replicas: 2
  user: "1000:1000"
  # The port is not published, because a published port would be open on the public host too.
  ports: [{name: http, target: 8080}]
  # Other services cannot connect, but the ingress can. For tunnel.yml, add cloudflared.
  allow_from: [hello]
  routes:
    - host: hello.example
      tls_secret: hello-tls
      hsts: {max_age: 365d}
    - host: partners.hello.example
      tls_secret: hello-tls
      client_ca_secret: partners-ca
      hsts: {max_age: 365d}
  placement:
    constraints: [node.labels.site == home]
  security:
    read_only: true
    capabilities: {drop: [ALL]}
    no_new_privileges: true
  resources:
    limits: {memory: 256MiB, cpus: 1, pids: 64}
    reservations: {memory: 16MiB}
  health: {http: {path: /health}, interval: 2s}
  update: {on_failure: rollback}
