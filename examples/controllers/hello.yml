---
# A website, from which a controller makes the service site-hello:
#
#   warren apply -f examples/controllers/hello.yml
custom_resources:
  - kind: website
    name: hello
    spec: {image: "registry.example/hello:1", replicas: 2}
