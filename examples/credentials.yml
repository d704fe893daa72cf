---
# A service with a password, and a config template that is rendered for each task:
#   warren playbook rotate-secret -e @examples/secret.yml
#   warren config create shop-settings --from-file examples/shop-settings.ini
#   warren playbook deploy-service -e @examples/credentials.yml
service:
  name: shop
  image: registry.example/shop:1.6
  replicas: 2
  ports:
    - {name: http, target: 8080, published: 8080}
  env:
    DB_PASSWORD_FILE: /run/secrets/db/password
  secrets:
    - {name: db-password, target: db/password, uid: 1000, mode: "0400"}
  configs:
    - {name: shop-settings, target: /etc/shop/settings.ini, template: true}
