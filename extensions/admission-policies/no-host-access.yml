---
# Keeps containers from reaching into their node. `params` lists the services that are exempt, which only operators can
# then change. A Compose service needs `security_opt: ["no-new-privileges:true"]`.
admission_policies:
  - name: no-privileged
    kinds: [service]
    when: "!(service.name in params)"
    require: >-
      !service.host_pid && !service.host_ipc && service.network_mode != 'host' && service.oom_score_adj >= 0 &&
      containers.all(c, !c.security.privileged &&
      (c.security.no_new_privileges || !has(c.security.no_new_privileges)) &&
      size(c.security.devices) == 0 && size(c.resources.reservations.devices) == 0 &&
      c.security.seccomp in ['', 'default'] && c.security.apparmor in ['', 'default'] &&
      c.security.capabilities.add.all(name, name == 'NET_BIND_SERVICE') &&
      c.security.ulimits.all(name, !(name in ['nice', 'rtprio'])) &&
      c.security.sysctls.all(name, name in ['kernel.shm_rmid_forced', 'net.ipv4.ip_local_port_range',
      'net.ipv4.ip_local_reserved_ports', 'net.ipv4.ip_unprivileged_port_start', 'net.ipv4.ping_group_range',
      'net.ipv4.tcp_fin_timeout', 'net.ipv4.tcp_keepalive_intvl', 'net.ipv4.tcp_keepalive_probes',
      'net.ipv4.tcp_keepalive_time', 'net.ipv4.tcp_syncookies']))
    message: >-
      privileged containers, host namespaces, devices and GPUs, added capabilities, other seccomp or AppArmor profiles,
      unsafe sysctls, raised priorities and no_new_privileges: false, which is the default in Compose, are not allowed
  - name: no-host-mounts
    kinds: [service]
    when: "!(service.name in params)"
    require: "containers.all(c, c.mounts.all(m, m.type != 'bind'))"
    message: bind mounts are not allowed; use a volume
