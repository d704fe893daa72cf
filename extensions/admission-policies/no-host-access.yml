---
# Keeps containers from reaching into their node. `params` lists the services that are exempt.
admission_policies:
  - name: no-privileged
    kinds: [service]
    when: "!(service.name in params)"
    require: >-
      !service.host_pid && !service.host_ipc && service.network_mode != 'host' &&
      containers.all(c, !c.security.privileged && size(c.security.devices) == 0 &&
      c.security.seccomp in ['', 'default'] && c.security.apparmor != 'unconfined' &&
      c.security.capabilities.add.all(name, name.upperAscii() in ['NET_BIND_SERVICE', 'CAP_NET_BIND_SERVICE']))
    message: >-
      privileged containers, host namespaces, devices, added capabilities, other seccomp profiles and unconfined
      AppArmor are not allowed
  - name: no-host-mounts
    kinds: [service]
    when: "!(service.name in params)"
    require: "containers.all(c, c.mounts.all(m, m.type != 'bind'))"
    message: bind mounts are not allowed; use a volume
