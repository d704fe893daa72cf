---
# The stack that test_migration.py deploys with `docker stack deploy`.
version: "3.9"

x-serves-data: &serves-data
  image: ${REGISTRY}/hello:1
  entrypoint: [/bin/catatonit, --, /bin/busybox, httpd, -f, -p, "8080", -h, /data]
  user: "999"

services:
  web:
    image: ${REGISTRY}/checked:1
    configs: [settings]
    ports: ["8081:8080"]
    volumes: [{type: tmpfs, target: /dev/shm, tmpfs: {size: 134217728}}]
    deploy:
      placement: {constraints: [node.labels.zone == north]}
  db:
    <<: *serves-data
    secrets: [password]
    volumes: ["data:/data"]
    ports: [{target: 8080, published: 8082, mode: host}]
    deploy:
      placement: {constraints: [node.role == manager]}
  archive:
    <<: *serves-data
    volumes: ["archive:/data"]
    ports: [{target: 8080, published: 8083, mode: host}]
    deploy:
      placement: {constraints: [node.hostname == w1]}
  uploads:
    <<: *serves-data
    volumes: ["uploads:/data"]
    ports: [{target: 8080, published: 8084, mode: host}]
  migrate:
    image: ${REGISTRY}/hello:1
    entrypoint: [/bin/busybox, "true"]
    deploy: {mode: replicated-job, replicas: 2}

volumes:
  data:
  archive:
  uploads:
    driver_opts: {type: none, o: bind, device: /srv/uploads}

configs:
  settings: {file: settings}

secrets:
  password: {file: password}
