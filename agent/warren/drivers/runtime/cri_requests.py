"""Builds CRI requests from a task's template. This module is pure; `containerd.py` calls it.

Labels link the sandbox and container to the task, so that a later worker process can find them.
They are the driver's only persistent state.
"""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from warren.drivers.host.protocols import Mount
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.apparmor import DEFAULT_PROFILE
from warren.drivers.runtime.cgroups import shares_of
from warren.drivers.runtime.protocols import StartRequest
from warren.model import capabilities, containers, stacks, ulimits
from warren.model.errors import DriverError
from warren.model.security import DEFAULT, UNCONFINED, Device, Security
from warren.model.services import NetworkMode, TaskTemplate

CLUSTER = "warren.cluster"
SERVICE = "warren.service"
TASK = "warren.task"
ATTEMPT = "warren.attempt"
CONTAINER = "warren.container"
"""The label with a sidecar's name. The service's own container lacks it."""
SPEC_HASH = "warren.spec-hash"
RESERVE = "warren.reserve"
"""The label of a sandbox that was created for the reserve. It stays after a task takes it."""
ADDRESS = "warren.address"
"""The label with the address of a sandbox in the node's network, for which CRI reports none."""

_CPU_PERIOD_US = 100_000
_MASKED_PATHS = (
    "/proc/acpi",
    "/proc/asound",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/scsi",
    "/proc/timer_list",
    "/proc/timer_stats",
    "/proc/sched_debug",
    "/sys/firmware",
    "/sys/devices/virtual/powercap",
)
"""The paths that container tools mask by default. A CRI runtime masks only what is listed."""
_READONLY_PATHS = (
    "/proc/bus",
    "/proc/fs",
    "/proc/irq",
    "/proc/sys",
    "/proc/sysrq-trigger",
)
_SYSCTLS = {
    "net.ipv4.ip_unprivileged_port_start": "0",
    "net.ipv4.ping_group_range": "0 2147483647",
}
"""The default sysctls. Each task has its own network, so any user may bind port 80 and ping."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HostFacts:
    """The host-specific inputs of every request."""

    cluster_id: str
    cgroup_parent: str
    """The parent cgroup of this task, not the shared parent of all tasks."""
    unified: Mapping[str, str]
    seccomp: bool
    """True if the kernel supports seccomp. Without it, the runtime rejects seccomp profiles."""
    apparmor_profiles: frozenset[str] = frozenset()
    """The loaded profiles that the runtime can apply."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GeneratedFiles:
    """The files that were generated on this host for one container."""

    etc: Mapping[str, Path]
    """The files for `/etc` by name. The task's own mounts take precedence."""
    seccomp: Path | None = None
    """The custom seccomp profile."""


def labels(request: StartRequest, cluster_id: str) -> dict[str, str]:
    """Returns the labels of the sandbox and the container.

    `InstanceReader.find` selects by all of them, so it adopts only a container with the same
    template.
    """
    return {
        CLUSTER: cluster_id,
        SERVICE: request.task.service,
        TASK: request.task.id,
        ATTEMPT: str(request.attempt),
        SPEC_HASH: spec_hash(request.task.template),
        **({CONTAINER: request.container} if request.container else {}),
    }


def attempt_labels(request: StartRequest, cluster_id: str) -> dict[str, str]:
    """Returns the labels that identify the task's attempt, regardless of its template."""
    return {CLUSTER: cluster_id, TASK: request.task.id, ATTEMPT: str(request.attempt)}


def spec_hash(template: TaskTemplate) -> str:
    """Returns a hash of the template for use in a label. Credentials are excluded."""
    security = replace(
        template.security,
        sysctls=dict(sorted(template.security.sysctls.items())),
        ulimits=dict(sorted(template.security.ulimits.items())),
    )
    normalized = replace(
        template,
        registry_auth=None,
        env=dict(sorted(template.env.items())),
        extra_hosts=dict(sorted(template.extra_hosts.items())),
        security=security,
    )
    text = repr(normalized)
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def sandbox(request: StartRequest, host: HostFacts, *, attempt: int) -> cri.PodSandboxConfig:
    """Builds the sandbox config. `attempt` counts creation retries; see `containerd.py`.

    It is also sent with a container that reuses an earlier attempt's sandbox, because runtimes
    derive the container's unique name and its log directory from it.
    """
    views = containers.containers_of(request.sandbox_template)
    config = cri.PodSandboxConfig(
        metadata=cri.PodSandboxMetadata(
            name=request.task.name,
            uid=f"{request.task.id}-{request.attempt}{_suffix(request)}",
            namespace=host.cluster_id,
            attempt=attempt,
        ),
        hostname=request.task.host_name,
        log_directory=str(request.log_path.parent),
        labels=labels(request, host.cluster_id),
        linux=cri.LinuxPodSandboxConfig(
            cgroup_parent=host.cgroup_parent,
            sysctls={**_SYSCTLS, **request.sandbox_template.security.sysctls},
            security_context=cri.LinuxSandboxSecurityContext(
                namespace_options=cri.NamespaceOption(
                    pid=cri.NODE if request.sandbox_template.host_pid else cri.CONTAINER,
                    ipc=cri.NODE if request.task.template.host_ipc else cri.POD,
                ),
                seccomp=_default_seccomp(host),
                privileged=any(view.security.privileged for view in views),
            ),
        ),
    )
    if request.dns_servers:
        config.dns_config.CopyFrom(_dns_config(request))
    if request.task.template.network_mode is NetworkMode.HOST:
        _join_host_network(config, request)
    return config


def _join_host_network(config: cri.PodSandboxConfig, request: StartRequest) -> None:
    """Shares the node's network, and therefore its host name and its network sysctls."""
    config.hostname = ""
    config.labels[ADDRESS] = request.node_address
    config.linux.security_context.namespace_options.network = cri.NODE
    for name in _SYSCTLS:
        del config.linux.sysctls[name]


def reserve_sandbox(name: str, host: HostFacts) -> cri.PodSandboxConfig:
    """Builds a sandbox config for any request that `fits_reserve`.

    An agent without reserve support removes such a sandbox as an orphaned task.
    """
    return cri.PodSandboxConfig(
        metadata=cri.PodSandboxMetadata(name=name, uid=name, namespace=host.cluster_id),
        hostname=name,
        labels={CLUSTER: host.cluster_id, TASK: name, RESERVE: "true"},
        linux=cri.LinuxPodSandboxConfig(
            cgroup_parent=host.cgroup_parent,
            sysctls=_SYSCTLS,
            security_context=cri.LinuxSandboxSecurityContext(
                namespace_options=cri.NamespaceOption(pid=cri.CONTAINER),
                seccomp=_default_seccomp(host),
            ),
        ),
    )


def fits_reserve(request: StartRequest) -> bool:
    """Returns True if the request needs no sandbox settings that a container cannot supply.

    Without cluster DNS servers, the runtime would copy the host's into the sandbox.
    """
    template = request.sandbox_template
    views = containers.containers_of(template)
    is_special = any(view.security.privileged or view.security.sysctls for view in views)
    if template.network_mode is NetworkMode.HOST or template.host_pid or template.host_ipc:
        return False
    added = (each for view in views for each in view.security.capabilities.add)
    if template.sidecars and "NET_ADMIN" in map(capabilities.name, added):
        return False  # A VPN rewrites resolv.conf, which only a dedicated sandbox shares.
    return bool(request.dns_servers) and not is_special and not runtime_handler(template)


def sandbox_files(request: StartRequest) -> dict[str, str]:
    """Returns the `/etc` files that the runtime would generate for a dedicated sandbox."""
    files = {"hostname": f"{request.task.host_name}\n"}
    if request.dns_servers:
        config = _dns_config(request)
        lines = (
            f"search {' '.join(config.searches)}",
            *(f"nameserver {server}" for server in config.servers),
            f"options {' '.join(config.options)}",
        )
        files["resolv.conf"] = "".join(f"{line}\n" for line in lines)
    return files


def _dns_config(request: StartRequest) -> cri.DNSConfig:
    """Returns the DNS config that becomes the task's resolv.conf."""
    stack = request.task.template.stack
    own = (stacks.domain_of(stack, request.dns_domain),) if stack else ()
    # An alias may contain dots. With ndots:1, musl would never search the stack's domain for it,
    # and other resolvers would prefer a public name. Resolvers cap ndots at 15.
    # The same applies to the host names of a stateful task's peers, such as `mq.2`.
    is_stateful = request.task.template.stateful
    peers = (f"tasks.{request.task.service}.{request.dns_domain}",) if is_stateful else ()
    dots = 15 if stack or is_stateful else 1
    return cri.DNSConfig(
        servers=request.dns_servers,
        searches=(*own, request.dns_domain, *peers),
        # A dead DNS server is skipped after one second instead of five.
        options=(f"ndots:{dots}", "timeout:1", "attempts:3"),
    )


def container(request: StartRequest, host: HostFacts, files: GeneratedFiles) -> cri.ContainerConfig:
    """Builds the container config."""
    template = request.task.template
    read_only = template.security.read_only or False
    targets = {each.target for each in request.mounts}
    etc = (
        Mount(source=path, target=f"/etc/{name}", read_only=read_only)
        for name, path in files.etc.items()
    )
    mounts = map(_mount, (*request.mounts, *(each for each in etc if each.target not in targets)))
    return cri.ContainerConfig(
        metadata=cri.ContainerMetadata(name=f"{request.task.service}{_suffix(request)}"),
        image=cri.ImageSpec(image=template.image),
        command=template.command,
        args=template.args,
        working_dir=template.working_dir,
        envs=[
            cri.KeyValue(key=key, value=value)
            for key, value in {**template.env, **request.secret_env}.items()
        ],
        labels=labels(request, host.cluster_id),
        annotations=_annotations(template.security),
        mounts=mounts,
        devices=[_device(each) for each in template.security.devices],
        log_path=request.log_path.name,
        linux=cri.LinuxContainerConfig(
            resources=_resources(template, host),
            security_context=_security(template, host, files),
        ),
    )


def runtime_handler(template: TaskTemplate) -> str:
    """Returns the runtime handler for the task, or an empty string for the default."""
    has_ulimits = any(view.security.ulimits for view in containers.containers_of(template))
    return "warren-ulimits" if has_ulimits else ""


def _suffix(request: StartRequest) -> str:
    """Returns what distinguishes a sidecar's names in the runtime from the own container's."""
    return f".{request.container}" if request.container else ""


def _annotations(security: Security) -> dict[str, str]:
    """Returns the annotations for the handler; see roles/containerd/files/runc-with-ulimits."""
    if not security.ulimits:
        return {}
    limits = []
    for name, value in sorted(security.ulimits.items()):
        soft, hard = ulimits.parse(value)
        limits.append({"type": f"RLIMIT_{name.upper()}", "soft": soft, "hard": hard})
    return {"warren.ulimits": json.dumps(limits)}


def _mount(mount: Mount) -> cri.Mount:
    return cri.Mount(
        container_path=mount.target, host_path=str(mount.source), readonly=mount.read_only
    )


def _device(device: Device) -> cri.Device:
    return cri.Device(
        container_path=device.target or device.path,
        host_path=device.path,
        permissions="r" if device.read_only else "rwm",
    )


def _resources(template: TaskTemplate, host: HostFacts) -> cri.LinuxContainerResources:
    limits = template.resources.limits
    return cri.LinuxContainerResources(
        cpu_period=_CPU_PERIOD_US if limits.cpus else 0,
        cpu_quota=max(1000, round(limits.cpus * _CPU_PERIOD_US)) if limits.cpus else 0,
        cpu_shares=shares_of(template.resources),
        memory_limit_in_bytes=limits.memory,
        oom_score_adj=template.oom_score_adj,
        unified=host.unified,
    )


def _security(
    template: TaskTemplate, host: HostFacts, files: GeneratedFiles
) -> cri.LinuxContainerSecurityContext:
    security = template.security
    context = cri.LinuxContainerSecurityContext(
        capabilities=cri.Capability(
            add_capabilities=map(capabilities.name, security.capabilities.add),
            drop_capabilities=map(capabilities.name, security.capabilities.drop),
        ),
        privileged=security.privileged,
        namespace_options=_namespaces(template),
        readonly_rootfs=security.read_only or False,
        supplemental_groups=[int(each) for each in security.groups if each.isdecimal()],
        no_new_privs=security.no_new_privileges is not False,
        masked_paths=() if security.privileged else _MASKED_PATHS,
        readonly_paths=() if security.privileged else _READONLY_PATHS,
        seccomp=_seccomp(security, host, files),
        apparmor=_apparmor(security, host),
    )
    user, _, group = template.user.partition(":")
    if group and not user:  # The runtime would default to root.
        raise DriverError(f"user {template.user!r} specifies a group without a user")
    if group and not group.isdecimal():
        # CRI has no field for a group name. Runtimes parse this field like an image's USER, which
        # may include a group.
        context.run_as_username = template.user
        return context
    if user.isdecimal():
        context.run_as_user.value = int(user)
    elif user:
        context.run_as_username = user
    if group:
        context.run_as_group.value = int(group)
    return context


def _namespaces(template: TaskTemplate) -> cri.NamespaceOption:
    """Makes the container's process PID 1, as images with their own init expect.

    With `init`, PID 1 is the sandbox's process instead, which reaps orphaned processes.
    """
    own = cri.POD if template.init else cri.CONTAINER
    return cri.NamespaceOption(
        network=cri.NODE if template.network_mode is NetworkMode.HOST else cri.POD,
        pid=cri.NODE if template.host_pid else own,
        ipc=cri.NODE if template.host_ipc else cri.POD,
    )


def _apparmor(security: Security, host: HostFacts) -> cri.SecurityProfile | None:
    """Selects the profile. With None, the runtime applies its default if AppArmor is enabled."""
    name = "" if security.apparmor == DEFAULT else security.apparmor
    if name == UNCONFINED or (security.privileged and not name):
        return cri.SecurityProfile(profile_type=cri.SecurityProfile.Unconfined)
    profile = name or DEFAULT_PROFILE
    if profile in host.apparmor_profiles:
        return cri.SecurityProfile(
            profile_type=cri.SecurityProfile.Localhost, localhost_ref=profile
        )
    if name:
        raise DriverError(f"the AppArmor profile {name} is not loaded on this node")
    return None


def _seccomp(security: Security, host: HostFacts, files: GeneratedFiles) -> cri.SecurityProfile:
    if security.seccomp == UNCONFINED or security.privileged:
        return cri.SecurityProfile(profile_type=cri.SecurityProfile.Unconfined)
    if files.seccomp is None:
        return _default_seccomp(host)
    if not host.seccomp:
        raise DriverError("the kernel on this node does not support seccomp")
    return cri.SecurityProfile(
        profile_type=cri.SecurityProfile.Localhost, localhost_ref=str(files.seccomp)
    )


def _default_seccomp(host: HostFacts) -> cri.SecurityProfile:
    profile = cri.SecurityProfile.RuntimeDefault if host.seccomp else cri.SecurityProfile.Unconfined
    return cri.SecurityProfile(profile_type=profile)
