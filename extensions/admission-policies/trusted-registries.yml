---
# Allows only images from the registries in `params`. An item may include a path, such as registry.example/shop.
# Images are compared by their full names, so docker.io/library admits nginx.
# An image from `warren image push` can have any name, so it is allowed only if `params` has the item "pushed".
admission_policies:
  - name: trusted-registries
    kinds: [service]
    params: [registry.example]
    require: >-
      containers.all(c, c.pushed ? 'pushed' in params :
      params.exists(p, p != 'pushed' && c.image.startsWith(p.endsWith('/') ? p : p + '/')))
    message: every image, including those of sidecars, must come from a trusted registry
