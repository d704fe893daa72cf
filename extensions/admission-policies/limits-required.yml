---
# Requires a memory limit and a CPU limit for every container.
# `params` lists the services that are exempt, which only operators can then change.
admission_policies:
  - name: limits-required
    kinds: [service]
    when: "!(service.name in params)"
    require: "containers.all(c, c.resources.limits.memory > 0 && c.resources.limits.cpus > 0.0)"
    message: set resources.limits.memory and resources.limits.cpus, for the service and for each sidecar
