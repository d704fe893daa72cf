---
# warren playbook canary-service -e @examples/canary.yml -e version=1.6
service:
  name: shop
  image: "registry.example/shop:{{ version | default('1.6') }}"
  replicas: 6
  ports:
    - {name: http, target: 8080, published: 8080}
  health: {http: {path: /healthz}, interval: 2s}
  update:
    # These settings apply to the tasks that are replaced after the last step.
    parallelism: 2
    monitor: 5s
    # The cluster also runs this check continuously.
    analysis:
      - name: pages
        http: {path: /healthz}
        interval: 5s
canary_weights: [10, 50]
canary_soak: 60
# These tasks run at each step, after the soak time.
canary_analysis: examples/canary-analysis.yml
