---
# The application that all tests of the dashboard can read, but must not change.
# The fixture replaces IMAGE and MARKUP.
services:
  shop-web:
    image: IMAGE
    stack: shop
    replicas: 3
    labels: {team: MARKUP}
    env: {GREETING: MARKUP}
    ports: [{target: 8080}]
    routes: [{host: dashboard-shop.example, tls: "off"}]
    secrets: [{name: shop-password}]
    configs: [{name: shop-banner}]
  shop-db:
    image: IMAGE
    stack: shop
    mounts: [{source: shop-data, target: /data}]
  shop-report:
    image: IMAGE
    stack: shop
    mode: job
    command: [busybox, sh, -c, 'echo "$0"; exit 3', MARKUP]
    job: {backoff_limit: 0, schedule: "0 3 * * *"}
secrets:
  shop-password: {value: never-shown-in-the-dashboard, labels: {team: MARKUP}}
configs:
  shop-banner: {content: MARKUP}
volumes:
  shop-data: {labels: {team: MARKUP}}
