"""Defines how Warren supports each Compose key: of a service, of `deploy`, and at the top level.

The converter is driven by these tables, and `tools/compose_keys.py` renders them into
docs/deploy/compose.md.
"""

from collections.abc import Mapping
from enum import Enum

from warren.model.records import dataclass


class Support(Enum):
    """The level of support for a Compose key.

    - DIRECT: a Warren field has the same meaning.
    - CONVERTED: a rule translates the key.
    - IGNORED: the application works the same without it.
    - REJECTED: the application would behave differently, so the user must change the file.
    """

    DIRECT = "supported"
    CONVERTED = "converted"
    IGNORED = "ignored"
    REJECTED = "rejected"


@dataclass(frozen=True, slots=True, kw_only=True)
class KeySupport:
    """Describes how one Compose key is supported."""

    support: Support
    text: str
    """The Warren field (DIRECT), the result (CONVERTED), or the reason and what to do instead."""
    accepted_values: tuple[object, ...] = ()
    """The values that match Warren's behavior and are accepted silently."""


def _direct(field: str) -> KeySupport:
    return KeySupport(support=Support.DIRECT, text=field)


def _converted(text: str, *accepted_values: object) -> KeySupport:
    return KeySupport(support=Support.CONVERTED, text=text, accepted_values=accepted_values)


def _ignored(text: str, *accepted_values: object) -> KeySupport:
    return KeySupport(support=Support.IGNORED, text=text, accepted_values=accepted_values)


def _rejected(text: str, *accepted_values: object) -> KeySupport:
    return KeySupport(support=Support.REJECTED, text=text, accepted_values=accepted_values)


_NO_TERMINAL = "tasks have no terminal: open one with warren exec NAME -- sh"
_DNS = "tasks use their node's DNS server for service discovery: set warren_cluster_dns_forwarders"
_NO_HOOKS = "lifecycle hooks are not supported: run the command in the entrypoint"

SERVICE: Mapping[str, KeySupport] = {
    "annotations": _converted("`labels`"),
    "attach": _ignored("warren compose logs shows all services"),
    "blkio_config": _ignored("Warren does not limit disk I/O"),
    "build": _converted(
        "`build`; see [Building images](../images/building-images.md#compose-files)"
    ),
    "cap_add": _converted("`security.capabilities.add`"),
    "cap_drop": _direct("security.capabilities.drop"),
    "cgroup": _converted("`host` is accepted with `privileged`, which implies it", "private"),
    "cgroup_parent": _rejected("Warren manages the cgroups of tasks: remove this key"),
    "command": _converted("`args`"),
    "configs": _converted("`configs`, mounted at `/NAME` unless `target` is set"),
    "container_name": _converted("an entry in `aliases`, so that other services can use the name"),
    "cpu_count": _converted("`resources.limits.cpus`"),
    "cpu_percent": _ignored("this key is Windows-only: use cpus"),
    "cpu_period": _converted("`resources.limits.cpus`, together with `cpu_quota`"),
    "cpu_quota": _converted("`resources.limits.cpus`"),
    "cpu_rt_period": _rejected("real-time CPU scheduling is not supported: remove this key"),
    "cpu_rt_runtime": _rejected("real-time CPU scheduling is not supported: remove this key"),
    "cpu_shares": _ignored("CPU shares are derived from deploy.resources.reservations.cpus"),
    "cpus": _converted("`resources.limits.cpus`"),
    "cpuset": _ignored("tasks can run on any CPU: limit them with cpus"),
    "credential_spec": _rejected("this key is Windows-only: remove it"),
    "depends_on": _converted(
        "becomes `depends_on`, and sets the order in which `up` deploys services"
    ),
    "deploy": _converted("see below"),
    "develop": _ignored("this key is only for local development"),
    "device_cgroup_rules": _rejected("list the device files under devices instead"),
    "devices": _converted("`security.devices`; a CDI name becomes a counted device"),
    "dns": _ignored(_DNS),
    "dns_opt": _ignored(_DNS),
    "dns_search": _ignored(_DNS),
    "domainname": _converted("an entry in `hostname_aliases`, together with `hostname`"),
    "entrypoint": _converted("`command`"),
    "env_file": _converted(
        "`env`, or `secrets` with `env_file_secrets`; resolved when the file is loaded"
    ),
    "environment": _converted("`env`"),
    "expose": _converted("unpublished `ports`"),
    "extends": _converted("resolved when the file is loaded"),
    "external_links": _rejected("use the other service's name in the cluster, such as shop-db"),
    "extra_hosts": _converted("`extra_hosts`; `host-gateway` is ignored"),
    "gpus": _converted("`resources.reservations.gpus`; no two tasks share a GPU"),
    "group_add": _converted("`security.groups`"),
    "healthcheck": _converted(
        "`health`, with the image's and Docker's defaults, and an unlimited `start_period`"
    ),
    "hostname": _converted(
        "`hostname`, up to the first dot; the full name is added to `hostname_aliases`"
    ),
    "image": _direct("image"),
    "init": _direct("init"),
    "ipc": _converted(
        "`host` becomes `host_ipc`; `service:NAME` needs the same `network_mode`",
        "private",
        "shareable",
    ),
    "isolation": _rejected("this key is Windows-only: remove it", "default"),
    "label_file": _converted("`labels`; resolved when the file is loaded"),
    "labels": _converted("`labels`; a proxy's labels also become [routes](compose-proxies.md)"),
    "links": _converted("an entry in the other service's `aliases`"),
    "logging": _ignored(
        "logs stay on the node for warren compose logs; to ship them, see "
        "docs/monitor/log-shipping.md"
    ),
    "mac_address": _rejected("Warren assigns task addresses: remove this key"),
    "mem_limit": _converted("`resources.limits.memory`"),
    "mem_reservation": _converted("`resources.reservations.memory`"),
    "mem_swappiness": _ignored("swap is managed by the node"),
    "memswap_limit": _ignored("swap is managed by the node"),
    "models": _rejected(
        "Warren does not run models: run the model as a service, and pass its name in environment"
    ),
    "network_mode": _converted(
        "`host` becomes [`network_mode: host`](../networking/host-networking.md), and "
        "`service:NAME` or `container:NAME` a [sidecar](../tasks/sidecars.md#compose); `none` is "
        "rejected"
    ),
    "networks": _converted(
        "`aliases` and `allow_from`: a service accepts traffic from those that share a network "
        "with it"
    ),
    "oom_kill_disable": _rejected("use oom_score_adj: -1000 instead"),
    "oom_score_adj": _direct("oom_score_adj"),
    "pid": _converted("`host` becomes `host_pid`; other values are rejected"),
    "pids_limit": _converted("`resources.limits.pids`"),
    "platform": _converted("`architectures`"),
    "ports": _converted(
        "`ports`, with ranges and IPv4 addresses; a port on one IPv6 address is not published"
    ),
    "post_start": _rejected(_NO_HOOKS),
    "pre_start": _rejected(_NO_HOOKS),
    "pre_stop": _rejected(_NO_HOOKS),
    "privileged": _converted("`security.privileged`"),
    "profiles": _converted("resolved when the file is loaded"),
    "provider": _rejected("Docker provider plugins are not supported: specify an image"),
    "pull_policy": _converted("`pull`; `daily`, `weekly` and `every_…` become `always`"),
    "pull_refresh_after": _ignored("see pull_policy"),
    "read_only": _direct("security.read_only"),
    "restart": _converted(
        "`restart.condition`; the default is `on_failure`, but `none` if other services wait for "
        "completion, and `any` if `deploy` has keys other than `resources`"
    ),
    "runtime": _converted(
        "`nvidia` becomes `resources.reservations.gpus`; other runtimes are rejected",
        "runc",
        "io.containerd.runc.v2",
    ),
    "scale": _converted("`replicas`"),
    "secrets": _converted("`secrets`, readable by the service's user"),
    "security_opt": _converted(
        "`security.no_new_privileges`, `security.seccomp`, `security.apparmor`"
    ),
    "shm_size": _converted("`shm_size`"),
    "stdin_open": _ignored(_NO_TERMINAL),
    "stop_grace_period": _direct("stop_grace_period"),
    "stop_signal": _direct("stop_signal"),
    "storage_opt": _ignored("Warren does not limit the size of a task's writable layer"),
    "sysctls": _converted("`security.sysctls`"),
    "tmpfs": _converted("`mounts` of type tmpfs"),
    "tty": _ignored(_NO_TERMINAL),
    "ulimits": _converted("`security.ulimits`"),
    "umask": _rejected("set it in the command: sh -c 'umask 027; exec …'", "0022", "022", 0o22),
    "use_api_socket": _converted("treated as a mount of [Docker's socket](#dockers-socket)"),
    "user": _converted("`user`; an empty name, as in `:1000`, means root"),
    "userns_mode": _ignored("tasks run in the node's user namespace"),
    "uts": _converted("`host` is accepted with `network_mode: host`, which implies it"),
    "volumes": _converted("`mounts`; a writable folder becomes a volume, and files become configs"),
    "volumes_from": _converted("the `mounts` that the other service lists"),
    "working_dir": _direct("working_dir"),
}
"""The keys of a service."""

DEPLOY: Mapping[str, KeySupport] = {
    "endpoint_mode": _ignored(
        "each service has a virtual IP, and tasks.NAME resolves to its tasks' addresses", "vip"
    ),
    "labels": _converted("`labels`"),
    "mode": _converted("`mode`; Swarm jobs become services whose tasks run to completion"),
    "placement": _converted("`placement`"),
    "replicas": _converted("`replicas`"),
    "resources": _converted(
        "`resources`; `devices` and `generic_resources` become counted devices"
    ),
    "restart_policy": _converted("`restart`"),
    "rollback_config": _ignored("rollbacks use the settings in update_config"),
    "update_config": _converted("`update`; omitted fields use Warren's defaults, not Swarm's"),
}
"""The keys under a service's `deploy`."""

FILE: Mapping[str, KeySupport] = {
    "configs": _converted("cluster configs, prefixed with the project name"),
    "include": _converted("resolved when the file is loaded"),
    "jobs": _converted("[jobs](#jobs), with their schedules"),
    "models": _rejected("run the model as a service instead"),
    "name": _converted("the name of the stack, and the owner of all its objects"),
    "networks": _converted("each service's `allow_from`, which controls who can connect to it"),
    "secrets": _converted("cluster secrets, prefixed with the project name"),
    "services": _converted(
        "services, prefixed with the project name: `db` in project `shop` becomes `shop-db`"
    ),
    "version": _ignored("Compose ignores it too"),
    "volumes": _converted(
        "volumes, prefixed with the project name; `shared` if several services write to one"
    ),
}
"""The top-level keys of a file."""
