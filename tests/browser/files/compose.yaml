---
# The images are pinned, as they are after `warren compose up`.
name: shop
services:
  web:
    image: registry.example/shop/web:2.4.1@sha256:4b5e57f6eb2f42b9039b3d1e13929295f231749c510cbe341cd68036d9af97e2
    environment: {DATABASE_URL: "postgres://shop@db/shop"}
    depends_on: [db, cache]
    x-warren:
      routes:
        - {host: shop.example, port: 8000, tls_secret: shop-tls}
        - {host: api.shop.example, path: /v1, port: 8000}
        - {host: "*.preview.shop.example", port: 8000, tls: "off"}
  worker:
    image: registry.example/shop/web:2.4.1@sha256:4b5e57f6eb2f42b9039b3d1e13929295f231749c510cbe341cd68036d9af97e2
    command: [celery, worker]
    deploy: {replicas: 2}
  db:
    image: postgres:17@sha256:7bdc25d1694ef984782a16f6f1710c1c6bc83ba7a131b515baf532bea021d011
    volumes: ["data:/var/lib/postgresql/data"]
  cache:
    image: redis:8-alpine@sha256:5e1ecee06a7fc06f305ae5c12acfe7a7f67b8ece7af76932ed3afab00c3c6921
  mail:
    image: axllent/mailpit:v1.27@sha256:00d8d3f11739d2f3537099982b4674c29fc59a8fda350fca1379613adbb09119
    ports: ["8025:8025"]
volumes:
  data:
