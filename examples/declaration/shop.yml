---
# All resources of a shop in one declaration (docs/deploy/declarations.md):
#   warren apply -f examples/declaration --owner shop --prune
services:
  shop:
    image: registry.example/shop:1.6
    ports: [{target: 8080}]
    configs: [{name: shop-settings, target: /etc/shop/settings.ini}]
    mounts: [{source: shop-data, target: /data}]
configs:
  shop-settings: {src: settings.ini}     # relative to this file
volumes:
  shop-data: {labels: {team: shop}}
routes:
  www: {host: www.shop.example, redirect: "https://shop.example"}
