"""A task's template as CRI requests. Data in, messages out; called by `containerd.py`.

Labels tie sandbox and container to the task, so that any later worker process finds them again;
they are the only memory that the driver has.
"""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from warren.drivers.ports import Mount, StartOrder
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.apparmor import DEFAULT_PROFILE
from warren.drivers.runtime.cgroups import shares_of
from warren.model import capabilities, stacks, ulimits
from warren.model.errors import DriverError
from warren.model.security import DEFAULT, UNCONFINED, Device, Security
from warren.model.services import TaskTemplate

CLUSTER = "warren.cluster"
SERVICE = "warren.service"
TASK = "warren.task"
ATTEMPT = "warren.attempt"
SPEC_HASH = "warren.spec-hash"
RESERVE = "warren.reserve"
"""Of a sandbox that was made for no task, whether it has one by now or not."""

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
"""A runtime behind CRI masks only what it is told to; these are what every other tool hides."""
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
"""The network is the task's own, so any user may listen on port 80 there, and ping."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HostFacts:
    """What of this host goes into every order."""

    cluster_id: str
    cgroup_parent: str
    """Of the task, not of all tasks."""
    unified: Mapping[str, str]
    seccomp: bool
    """The kernel can filter system calls; without it a runtime refuses to try."""
    apparmor_profiles: frozenset[str] = frozenset()
    """The loaded profiles that the runtime can apply."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ContainerFiles:
    """What was written on this host for one container."""

    etc: Mapping[str, Path]
    """Files of its `/etc` by name, unless it mounts such a one."""
    seccomp: Path | None = None
    """Its own profile."""


def labels(order: StartOrder, cluster_id: str) -> dict[str, str]:
    """Of the sandbox and of the container."""
    return {
        CLUSTER: cluster_id,
        SERVICE: order.task.service,
        TASK: order.task.id,
        ATTEMPT: str(order.attempt),
        SPEC_HASH: spec_hash(order.task.template),
    }


def labels_of_attempt(order: StartOrder, cluster_id: str) -> dict[str, str]:
    """Those that the task's attempt has, whatever its template is."""
    return {CLUSTER: cluster_id, TASK: order.task.id, ATTEMPT: str(order.attempt)}


def spec_hash(template: TaskTemplate) -> str:
    """Names a template in a label. Credentials are left out: labels are no place for them."""
    security = replace(
        template.security,
        sysctls=dict(sorted(template.security.sysctls.items())),
        ulimits=dict(sorted(template.security.ulimits.items())),
    )
    steady = replace(
        template,
        registry_auth=None,
        env=dict(sorted(template.env.items())),
        extra_hosts=dict(sorted(template.extra_hosts.items())),
        security=security,
    )
    text = repr(steady)
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def sandbox(order: StartOrder, host: HostFacts, *, attempt: int) -> cri.PodSandboxConfig:
    """The sandbox. `attempt` counts our tries to make it, not the task's: see `containerd.py`.

    Also sent with a container for the sandbox of an earlier attempt: runtimes take the container's
    unique name and its log directory from here.
    """
    config = cri.PodSandboxConfig(
        metadata=cri.PodSandboxMetadata(
            name=order.task.name,
            uid=f"{order.task.id}-{order.attempt}",
            namespace=host.cluster_id,
            attempt=attempt,
        ),
        hostname=order.task.host_name,
        log_directory=str(order.log_path.parent),
        labels=labels(order, host.cluster_id),
        linux=cri.LinuxPodSandboxConfig(
            cgroup_parent=host.cgroup_parent,
            sysctls={**_SYSCTLS, **order.task.template.security.sysctls},
            security_context=cri.LinuxSandboxSecurityContext(
                namespace_options=cri.NamespaceOption(pid=cri.CONTAINER),
                seccomp=_usual_seccomp(host),
                privileged=order.task.template.security.privileged,
            ),
        ),
    )
    if order.dns_servers:
        config.dns_config.CopyFrom(_name_servers(order))
    return config


def reserve_sandbox(name: str, host: HostFacts) -> cri.PodSandboxConfig:
    """For any order that `fits_reserve`. Who knows of no reserve removes it as a stray task."""
    return cri.PodSandboxConfig(
        metadata=cri.PodSandboxMetadata(name=name, uid=name, namespace=host.cluster_id),
        hostname=name,
        labels={CLUSTER: host.cluster_id, TASK: name, RESERVE: "true"},
        linux=cri.LinuxPodSandboxConfig(
            cgroup_parent=host.cgroup_parent,
            sysctls=_SYSCTLS,
            security_context=cri.LinuxSandboxSecurityContext(
                namespace_options=cri.NamespaceOption(pid=cri.CONTAINER),
                seccomp=_usual_seccomp(host),
            ),
        ),
    )


def fits_reserve(order: StartOrder) -> bool:
    """Its container can bring all by which its sandbox would differ from others. Without name
    servers of the cluster, the runtime copies the host's into the sandbox."""
    template = order.task.template
    is_special = template.security.privileged or template.security.sysctls
    return bool(order.dns_servers) and not is_special and not runtime_handler(template)


def sandbox_files(order: StartOrder) -> dict[str, str]:
    """What the runtime would have written into `/etc` for a sandbox of the order's own."""
    files = {"hostname": f"{order.task.host_name}\n"}
    if order.dns_servers:
        config = _name_servers(order)
        lines = (
            f"search {' '.join(config.searches)}",
            *(f"nameserver {server}" for server in config.servers),
            f"options {' '.join(config.options)}",
        )
        files["resolv.conf"] = "".join(f"{line}\n" for line in lines)
    return files


def _name_servers(order: StartOrder) -> cri.DNSConfig:
    """What becomes the task's resolv.conf."""
    stack = order.task.template.stack
    own = (stacks.domain_of(stack, order.dns_domain),) if stack else ()
    # An alias may have dots. With ndots:1, musl would never look for it in the domain of the stack,
    # and others would take what the world calls so. More than 15 no resolver counts.
    dots = 15 if stack else 1
    return cri.DNSConfig(
        servers=order.dns_servers,
        searches=(*own, order.dns_domain),
        # A name server that died is passed over in a second, not in five.
        options=(f"ndots:{dots}", "timeout:1", "attempts:3"),
    )


def container(order: StartOrder, host: HostFacts, files: ContainerFiles) -> cri.ContainerConfig:
    """The container within the sandbox."""
    template = order.task.template
    read_only = template.security.read_only or False
    targets = {each.target for each in order.mounts}
    etc = (
        Mount(source=path, target=f"/etc/{name}", read_only=read_only)
        for name, path in files.etc.items()
    )
    mounts = map(_mount, (*order.mounts, *(each for each in etc if each.target not in targets)))
    return cri.ContainerConfig(
        metadata=cri.ContainerMetadata(name=order.task.service),
        image=cri.ImageSpec(image=template.image),
        command=template.command,
        args=template.args,
        working_dir=template.working_dir,
        envs=[cri.KeyValue(key=key, value=value) for key, value in template.env.items()],
        labels=labels(order, host.cluster_id),
        annotations=_annotations(template.security),
        mounts=mounts,
        devices=[_device(each) for each in template.security.devices],
        log_path=order.log_path.name,
        linux=cri.LinuxContainerConfig(
            resources=_resources(template, host),
            security_context=_security(template, host, files),
        ),
    )


def runtime_handler(template: TaskTemplate) -> str:
    """By which the runtime makes its sandbox and containers; empty: as usual."""
    return "warren-ulimits" if template.security.ulimits else ""


def _annotations(security: Security) -> dict[str, str]:
    """For the handler: see roles/containerd/files/runc-with-ulimits."""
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
    template: TaskTemplate, host: HostFacts, files: ContainerFiles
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
        no_new_privs=security.no_new_privileges is not False,
        masked_paths=() if security.privileged else _MASKED_PATHS,
        readonly_paths=() if security.privileged else _READONLY_PATHS,
        seccomp=_seccomp(security, host, files),
        apparmor=_apparmor(security, host),
    )
    user, _, group = template.user.partition(":")
    if group and not user:  # a runtime would take root
        raise DriverError(f"user {template.user!r} is a group without a user")
    if group and not group.isdecimal():
        # There is no field for a group's name. Runtimes read this one as they read the user of an
        # image, which may have a group.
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
    """The process is number 1 of its own, as images that bring an init expect. With `init` that is
    the sandbox's, which reaps whatever has lost its parent."""
    return cri.NamespaceOption(pid=cri.POD if template.init else cri.CONTAINER)


def _apparmor(security: Security, host: HostFacts) -> cri.SecurityProfile | None:
    """None leaves the choice to the runtime, which applies its own profile if AppArmor is on."""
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


def _seccomp(security: Security, host: HostFacts, files: ContainerFiles) -> cri.SecurityProfile:
    if security.seccomp == UNCONFINED or security.privileged:
        return cri.SecurityProfile(profile_type=cri.SecurityProfile.Unconfined)
    if files.seccomp is None:
        return _usual_seccomp(host)
    if not host.seccomp:
        raise DriverError("the kernel of this node cannot filter system calls (seccomp)")
    return cri.SecurityProfile(
        profile_type=cri.SecurityProfile.Localhost, localhost_ref=str(files.seccomp)
    )


def _usual_seccomp(host: HostFacts) -> cri.SecurityProfile:
    profile = cri.SecurityProfile.RuntimeDefault if host.seccomp else cri.SecurityProfile.Unconfined
    return cri.SecurityProfile(profile_type=profile)
