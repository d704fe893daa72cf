"""What becomes of every key that Compose has for a service, its `deploy`, and a whole file.

The converter works from this table, and docs/compose.md shows it: `tools/compose_keys.py` writes it
there.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum


class Treatment(Enum):
    """TAKEN: the service's key means the same. RULE: what it means is said another way. IGNORED:
    the application does the same without. REFUSED: it does not, and a person has to decide."""

    TAKEN = "taken"
    RULE = "by a rule"
    IGNORED = "ignored"
    REFUSED = "refused"


@dataclass(frozen=True, slots=True, kw_only=True)
class Key:
    """One key of Compose."""

    treatment: Treatment
    text: str
    """Of TAKEN the key of Warren's service; of RULE what it becomes; else why, and what to do."""
    harmless: tuple[object, ...] = ()
    """Values that say what is so anyway."""


def _taken(field: str) -> Key:
    return Key(treatment=Treatment.TAKEN, text=field)


def _rule(text: str) -> Key:
    return Key(treatment=Treatment.RULE, text=text)


def _ignored(text: str, *harmless: object) -> Key:
    return Key(treatment=Treatment.IGNORED, text=text, harmless=harmless)


def _refused(text: str, *harmless: object) -> Key:
    return Key(treatment=Treatment.REFUSED, text=text, harmless=harmless)


_NO_TERMINAL = "tasks have no terminal: open one with warren exec NAME -- sh"
_NAME_SERVERS = "tasks ask their node, which finds services: set warren_cluster_dns_forwarders"
_ENTRYPOINT = "Warren runs nothing beside the service's process: call it in the entrypoint"

SERVICE: Mapping[str, Key] = {
    "annotations": _rule("`labels`"),
    "attach": _ignored("warren compose logs shows all services"),
    "blkio_config": _ignored("Warren does not limit the use of disks"),
    "build": _rule("ignored beside `image`; without it, refused: Warren builds no images"),
    "cap_add": _rule("`security.capabilities.add`"),
    "cap_drop": _taken("security.capabilities.drop"),
    "cgroup": _refused("tasks have a cgroup namespace of their own: take it out", "private"),
    "cgroup_parent": _refused("the cgroups of tasks are Warren's: take it out"),
    "command": _rule("`args`"),
    "configs": _rule("`configs`, at `/NAME` unless `target` says otherwise"),
    "container_name": _rule("a name in `aliases`, as other services may call it"),
    "cpu_count": _rule("`resources.limits.cpus`"),
    "cpu_percent": _ignored("it is for Windows: write cpus"),
    "cpu_period": _rule("with `cpu_quota`: `resources.limits.cpus`"),
    "cpu_quota": _rule("`resources.limits.cpus`"),
    "cpu_rt_period": _refused("Warren gives no real-time processor time: take it out"),
    "cpu_rt_runtime": _refused("Warren gives no real-time processor time: take it out"),
    "cpu_shares": _ignored("shares follow deploy.resources.reservations.cpus"),
    "cpus": _rule("`resources.limits.cpus`"),
    "cpuset": _ignored("tasks run on any processor: limit them with cpus"),
    "credential_spec": _refused("it is for Windows: take it out"),
    "depends_on": _rule("the order in which `up` deploys, and what it waits for"),
    "deploy": _rule("see below"),
    "develop": _ignored("it is for building while you write"),
    "device_cgroup_rules": _refused("write the devices themselves, under devices"),
    "devices": _rule("`security.devices`"),
    "dns": _ignored(_NAME_SERVERS),
    "dns_opt": _ignored(_NAME_SERVERS),
    "dns_search": _ignored(_NAME_SERVERS),
    "domainname": _rule("with `hostname`: a name in `hostname_aliases`"),
    "entrypoint": _rule("`command`"),
    "env_file": _rule("`env`; read with the file"),
    "environment": _rule("`env`"),
    "expose": _rule("`ports` that are not published"),
    "extends": _rule("read with the file"),
    "external_links": _refused("call the other service by its name in the cluster, as shop-db"),
    "extra_hosts": _rule("`extra_hosts`; `host-gateway` is ignored"),
    "gpus": _refused("write the device files of the GPU, under devices"),
    "group_add": _refused("write the group with the user, as user: '1000:44'"),
    "healthcheck": _rule("`health`, with Docker's defaults, and a `start_period` that has no end"),
    "hostname": _rule("`hostname`, up to the first dot; the whole name is in `hostname_aliases`"),
    "image": _taken("image"),
    "init": _taken("init"),
    "ipc": _refused("tasks share no memory with others: take it out", "private", "shareable"),
    "isolation": _refused("it is for Windows: take it out", "default"),
    "label_file": _rule("`labels`; read with the file"),
    "labels": _rule("`labels`; those for Traefik do nothing"),
    "links": _rule("a name in the other service's `aliases`"),
    "logging": _ignored("the node keeps the lines, and warren compose logs shows them"),
    "mac_address": _refused("Warren chooses the addresses of tasks: take it out"),
    "mem_limit": _rule("`resources.limits.memory`"),
    "mem_reservation": _rule("`resources.reservations.memory`"),
    "mem_swappiness": _ignored("the node decides what it swaps"),
    "memswap_limit": _ignored("the node decides what it swaps"),
    "models": _refused("Warren runs no models: run one as a service, and name it in environment"),
    "network_mode": _rule("refused but for `bridge`: every task has a network of its own"),
    "networks": _rule("`aliases`, and `allow_from`: it answers those in a network with it"),
    "oom_kill_disable": _refused("write oom_score_adj: -1000"),
    "oom_score_adj": _taken("oom_score_adj"),
    "pid": _refused("tasks do not see processes of others: take it out"),
    "pids_limit": _rule("`resources.limits.pids`"),
    "platform": _rule("`architectures`"),
    "ports": _rule("`ports`; what is bound to one address of the host is not published"),
    "post_start": _refused(_ENTRYPOINT),
    "pre_start": _refused(_ENTRYPOINT),
    "pre_stop": _refused(_ENTRYPOINT),
    "privileged": _rule("`security.privileged`"),
    "profiles": _rule("read with the file"),
    "provider": _refused("no plugin of Docker makes services here: write an image"),
    "pull_policy": _rule("`pull`; `daily`, `weekly` and `every_…` become `always`"),
    "pull_refresh_after": _ignored("see pull_policy"),
    "read_only": _taken("security.read_only"),
    "restart": _rule(
        "`restart.condition`; without it `on_failure`, but `none` where others wait for the end, "
        "and `any` where `deploy` says more than `resources`"
    ),
    "runtime": _refused("Warren has one runtime: take it out", "runc", "io.containerd.runc.v2"),
    "scale": _rule("`replicas`"),
    "secrets": _rule("`secrets`, readable by the service's user"),
    "security_opt": _rule("`security.no_new_privileges`, `security.seccomp`, `security.apparmor`"),
    "shm_size": _rule("`shm_size`"),
    "stdin_open": _ignored(_NO_TERMINAL),
    "stop_grace_period": _taken("stop_grace_period"),
    "stop_signal": _taken("stop_signal"),
    "storage_opt": _ignored("Warren does not limit what tasks write to their own files"),
    "sysctls": _rule("`security.sysctls`"),
    "tmpfs": _rule("`mounts` of type tmpfs"),
    "tty": _ignored(_NO_TERMINAL),
    "ulimits": _rule("`security.ulimits`"),
    "umask": _refused("set it in the command: sh -c 'umask 027; exec …'", "0022", "022", 0o22),
    "use_api_socket": _refused("there is no Docker: the service has to do without its socket"),
    "user": _taken("user"),
    "userns_mode": _ignored("tasks have the users of their node"),
    "uts": _refused("tasks have a host name of their own: take it out"),
    "volumes": _rule("`mounts`; a writable folder becomes a volume, and files become configs"),
    "volumes_from": _refused("write the volumes here, as the other service has them"),
    "working_dir": _taken("working_dir"),
}
"""Of a service."""

DEPLOY: Mapping[str, Key] = {
    "endpoint_mode": _ignored(
        "each service has a virtual address; tasks.NAME has those of its tasks", "vip"
    ),
    "labels": _rule("`labels`"),
    "mode": _rule("`mode`; jobs of Swarm become services that are complete when they end"),
    "placement": _rule("`placement`"),
    "replicas": _rule("`replicas`"),
    "resources": _rule("`resources`; GPUs and generic resources are refused"),
    "restart_policy": _rule("`restart`"),
    "rollback_config": _ignored("a rollback goes as update_config says"),
    "update_config": _rule("`update`; what is left out is as Warren has it, not as Swarm"),
}
"""Of a service's `deploy`."""

FILE: Mapping[str, Key] = {
    "configs": _rule("configs of the cluster, named after the project"),
    "include": _rule("read with the file"),
    "jobs": _refused("write a job of Warren (docs/jobs.md)"),
    "models": _refused("run a model as a service"),
    "name": _rule("the stack, and the owner of all that is in it"),
    "networks": _rule("who may call whom, by `allow_from` of the services"),
    "secrets": _rule("secrets of the cluster, named after the project"),
    "services": _rule("services, named after the project: `db` of `shop` is `shop-db`"),
    "version": _ignored("Compose ignores it, too"),
    "volumes": _rule("volumes, named after the project; `shared` where several services write"),
}
"""Of a whole file."""
