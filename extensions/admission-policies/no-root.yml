---
# Requires a numeric user ID other than 0 for every container. A name could stand for root in the image.
# `params` lists the services that are exempt, which only operators can then change.
admission_policies:
  - name: no-root
    kinds: [service]
    when: "!(service.name in params)"
    require: "containers.all(c, c.user.matches('^[1-9][0-9]*(:.*)?$'))"
    message: set user to a numeric ID other than 0, for the service and for each sidecar
