"""Defines the protocols that drivers implement. They cover all of a worker's side effects.

The fakes in `testing/` pass the same contract tests as the real drivers. Every method is
idempotent, so a worker that crashed during a call can repeat it.
"""

import socket
from collections.abc import (
    AsyncGenerator,
    AsyncIterable,
    Awaitable,
    Callable,
    Collection,
    Mapping,
    Sequence,
)
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path
from typing import Protocol

from warren.copying.roots import ContainerRoot
from warren.model.assignments import Peer, ServiceTraffic
from warren.model.callers import Callers, Ipv6Port
from warren.model.cdi import ContainerEdits
from warren.model.certificates import RenewalWindow
from warren.model.identities import KeyAccess, StoredIdentity, TaskIdentity
from warren.model.image_trees import HeldImage, ImageTree
from warren.model.images import DiskSpace as DiskSpace
from warren.model.images import HostImage as HostImage
from warren.model.images import ImageFindings as ImageFindings
from warren.model.ingress import ProxyConfig
from warren.model.instances import Instance as Instance
from warren.model.instances import InstanceState as InstanceState
from warren.model.nodes import HeldPort as HeldPort
from warren.model.protection import ProtectionRules
from warren.model.proxy_plans import DesiredProxy
from warren.model.proxy_stats import ProxyStats
from warren.model.pushed_images import ImageBlob
from warren.model.reserved_ports import ReservedPort
from warren.model.rollouts import Analysis
from warren.model.secrets import FileKey, TaskFile
from warren.model.services import (
    HealthCheck,
    NetworkMode,
    PullPolicy,
    RegistryAuth,
    Secret,
    TaskTemplate,
)
from warren.model.tasks import Task
from warren.model.usages import Usage
from warren.model.volume_drivers import DriverStatus
from warren.model.volumes import Volume, VolumeUsage
from warren.model.webhooks import WebhookResponse, WebhookTarget


@dataclass(frozen=True, slots=True, kw_only=True)
class Mount:
    """A host file or directory that is mounted into a container."""

    source: Path
    target: str
    read_only: bool = True
    from_image: bool = False
    """True if an empty directory is first populated with the image's contents at `target`."""
    private_key: str = ""
    """The name of a file in the directory that the runtime gives to the container's user."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StartRequest:
    """The parameters for starting one attempt of a task."""

    task: Task
    """The task, whose template is the view of the container to start (`model/containers.py`).

    A view without an image uses the sandbox's.
    """
    container: str = ""
    """The name of the sidecar, or empty for the service's own container."""
    whole_template: TaskTemplate | None = None
    """The template with all containers, if the task has sidecars. It determines the sandbox."""
    attempt: int
    node_name: str
    log_path: Path
    """The host path of the log file. The driver creates its directory and may store other files of
    the task there. The directory is removed with the logs.
    """
    sandbox_id: str = ""
    """The previous attempt's sandbox. It is reused if alive, so the task keeps its address.

    For a task with sidecars, a dead sandbox is a transient error, because all start again in order.
    """
    dns_servers: tuple[str, ...] = ()
    """The DNS servers. If empty, the host's are used."""
    dns_domain: str = ""
    """The search domain for names without a dot."""
    dns_name: str = ""
    """The DNS name of the task's own address, or an empty string if it has none."""
    node_address: str = ""
    """The node's mesh address, which is the address of a task in the node's network."""
    mounts: tuple[Mount, ...] = ()
    seccomp: bytes = b""
    """The service's custom seccomp profile, if its security settings specify one."""
    device_edits: tuple[ContainerEdits, ...] = ()
    """The additions to the container for the counted devices that the task has reserved."""
    secret_env: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The variables that come from secrets. They must not get into labels, errors or logs."""

    @property
    def sandbox_template(self) -> TaskTemplate:
        """The template with all containers that will share the sandbox."""
        return self.whole_template or self.task.template

    def hosts(self, address: str) -> str:
        """Returns the task's `/etc/hosts` for its address, without any of the host's entries.

        The fully qualified name comes first, because `hostname -f` returns the first name.
        """
        template = self.task.template
        taken = {"localhost", *template.extra_hosts}
        aliases = (name for name in template.hostname_aliases if name not in taken)
        is_on_host = template.network_mode is NetworkMode.HOST
        own = socket.gethostname() if is_on_host else self.task.host_name
        names = " ".join(dict.fromkeys((self.dns_name, own, *aliases))).lstrip()
        extra = sorted(template.extra_hosts.items())
        lines = (
            "127.0.0.1 localhost",
            "::1 localhost ip6-localhost ip6-loopback",
            f"{address} {names}",
            *(f"{other} {name}" for name, other in extra),
        )
        return "".join(f"{line}\n" for line in lines)


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecOutput:
    """The output and exit code of a command that ran in a container."""

    stdout: bytes
    stderr: bytes
    exit_code: int


class Runtime(Protocol):
    """A container runtime. Raises RuntimeUnavailable (transient), ImageUnavailable, DriverError."""

    async def version(self) -> str:
        """Returns the runtime's name and version, such as `containerd 1.7.24`."""

    async def attaches_devices(self) -> bool:
        """Returns True if `start` can apply `StartRequest.device_edits`."""

    async def instances(self) -> tuple[Instance, ...]:
        """Returns all of this cluster's instances on the host, including exited ones."""

    async def wait_end(self) -> None:
        """Waits until a process may have exited since the last call.

        Some exits are never reported, so this is only a hint to poll. Raises Unsupported if the
        runtime reports no exits.
        """

    async def ensure_image(self, image: str, policy: PullPolicy, auth: RegistryAuth | None) -> str:
        """Pulls the image if necessary and returns its digest, or raises ImageUnavailable."""

    async def start(self, order: StartRequest) -> Instance:
        """Creates and starts the container, in the request's sandbox or a new one.

        A failed start removes what it created before it raises.
        """

    async def stop(self, instance: Instance, *, signal: str, grace: timedelta) -> None:
        """Sends the stop signal, waits for the grace period, and then kills the container.

        An empty signal selects the image's stop signal, and an unknown one is treated as SIGTERM.
        The kill happens even if an earlier step fails. The exited container is not removed.
        """

    async def send_signal(self, instance: Instance, signal: str) -> None:
        """Sends a signal to the container's first process. It is not an error if that has ended."""

    async def remove(self, instance: Instance) -> None:
        """Removes the container, and with the last container also the sandbox and its network.

        A missing container is not an error. Logs are kept.
        """

    async def execute(
        self, instance: Instance, command: Sequence[str], timeout: timedelta
    ) -> ExecOutput:
        """Runs a command in a running instance. Raises DeadlineExceeded if it times out."""

    async def reopen_log(self, instance: Instance) -> None:
        """Reopens the log path after the log file has been renamed.

        Raises DriverError if the instance is not running.
        """

    async def usages(self, instances: Sequence[Instance]) -> Mapping[str, Usage]:
        """Returns the total resource usage of each task's running instances by task ID. Exited
        ones are omitted.
        """

    async def close(self) -> None:
        """Closes connections. Containers are not affected."""


class SandboxReserve(Protocol):
    """A pool of pre-created sandboxes for future starts. Raises the same errors as `Runtime`."""

    async def adjust(self, size: int) -> bool:
        """Creates or removes at most one sandbox to approach `size`. Returns False if done."""

    async def check(self) -> None:
        """Raises an error with the cause if the host cannot create a sandbox for any task.

        It is cheap enough to call every few seconds. A lack of free addresses is not an error.
        """

    def discard(self) -> None:
        """Marks the existing sandboxes as outdated, so that no task gets them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CommandRequest:
    """A command to run in a container, with its main process's user, privileges and environment."""

    command: tuple[str, ...]
    input: bool = False
    """True if the command accepts input. Otherwise its stdin is empty."""
    terminal: tuple[int, int] | None = None
    """The columns and rows of its terminal, if any. A terminal merges stdout and stderr."""
    user: str = ""
    """The `USER` or `USER:GROUP`, by name or number. If empty, the container's user applies."""


class RunningCommand(Protocol):
    """A command that is running or has just exited."""

    async def read(self, *, stderr: bool = False) -> bytes:
        """Returns the next chunk of output, or empty bytes at EOF, which may come after exit."""

    async def write(self, data: bytes) -> None:
        """Writes to stdin with backpressure. It may never return once the command has exited."""

    async def end_input(self) -> None:
        """Closes stdin."""

    async def resize(self, columns: int, rows: int) -> None:
        """Resizes the terminal."""

    def signal(self, number: int) -> None:
        """Signals the command and its child processes, even after the command has exited."""

    async def wait(self) -> int:
        """Waits for the exit code. A value of 128 or more indicates a signal."""


class Commands(Protocol):
    """Runs commands in containers with streaming input and output.

    Raises the same errors as `Runtime`, and Unsupported if the runtime lacks this feature.
    """

    def run(
        self, instance: Instance, order: CommandRequest
    ) -> AbstractAsyncContextManager[RunningCommand]:
        """Starts the command.

        If it is still running when the context exits, it is terminated with all its child
        processes. It never sees EOF on input that was interrupted.
        """

    def files(self, instance: Instance) -> AbstractAsyncContextManager[ContainerRoot]:
        """Opens the container's file system, with its mounts."""

    async def remove_leftovers(self) -> None:
        """Terminates the commands that a crashed worker left running."""

    async def close(self) -> None:
        """Terminates the commands that are still running."""


class ImageStore(Protocol):
    """The container runtime's images on this host. Raises the same errors as `Runtime`."""

    async def images(self) -> tuple[HostImage, ...]:
        """Returns all images, sorted by ID."""

    async def remove(self, image_id: str) -> None:
        """Removes the image and all its names, but no shared layers. A missing image is ignored."""

    async def disk(self) -> DiskSpace:
        """Returns the usage of the file system that stores the images."""

    async def misfit(self, image: str) -> str:
        """Returns why the image's platform cannot run on this host's CPU, or an empty string."""

    async def examine(self, image: str, auth: RegistryAuth | None) -> ImageFindings:
        """Returns the image's metadata from its registry, without pulling it."""

    async def close(self) -> None:
        """Closes connections."""


class ContentStore(Protocol):
    """The blobs of pushed images on this host. Raises the same errors as `Runtime`.

    A blob is *staged* when it arrives, and is deleted after an hour unless an image uses it.
    """

    async def has(self, blob: ImageBlob) -> bool:
        """Returns True if the blob is on this host, also as a part of a pulled image."""

    async def keep(self, blob: ImageBlob) -> bool:
        """Stages a blob that is already on this host. Returns False if it is not."""

    async def write(self, blob: ImageBlob, chunks: AsyncIterable[bytes]) -> None:
        """Stages a blob. It may leave `chunks` unread if the blob is already on this host.

        Raises InvalidInput if the data does not match the digest and size. A write that fails or
        is canceled leaves nothing behind.
        """

    async def size(self, digest: str) -> int | None:
        """Returns the size of a staged or held blob, or None if there is none."""

    def read(self, digest: str) -> AsyncGenerator[bytes, None]:
        """Yields a staged or held blob in chunks.

        If it turns out to be corrupt, it is deleted, so that it can be fetched again, and
        DriverError follows the last chunk.
        """

    async def hold(self, tree: ImageTree) -> None:
        """Keeps the staged blobs of an image until `release`. Pruning does not affect them."""

    async def release(self, digest: str) -> None:
        """Deletes a held image, but no blob that something else uses. It need not exist."""

    async def held(self) -> tuple[HeldImage, ...]:
        """Returns the held images that have all of their blobs, sorted by digest."""

    async def install(self, image: str, tree: ImageTree) -> None:
        """Unpacks the staged blobs of one platform, so that the runtime has `image` as if it had
        pulled it.
        """

    async def unstage(self, digests: Collection[str]) -> None:
        """Lets these blobs be deleted as soon as no image uses them."""

    async def expire(self) -> bool:
        """Deletes the blobs that have been staged for too long. Returns True if others remain."""

    async def disk(self) -> DiskSpace:
        """Returns the usage of the file system that stores the blobs."""

    async def close(self) -> None:
        """Closes connections."""


class ImagePeers(Protocol):
    """Transfers blobs between the nodes of the cluster."""

    async def serve(self, address: str, admits: Callable[[str], bool]) -> None:
        """Serves the staged and held blobs at the address, to the addresses that it `admits`."""

    async def stop(self) -> None:
        """Stops serving."""

    def fetch(
        self, address: str, digest: str, *, manifest: bool = False
    ) -> AsyncGenerator[bytes, None]:
        """Yields a node's blob, or its index or `manifest`, without verifying it.

        Raises ImageUnavailable if the node fails or lacks it, and Unavailable if it is busy.
        """


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshConfig:
    """The desired state of the mesh interface."""

    address: str
    """The mesh address of this node."""
    mesh_network: str
    task_network: str
    """The network that is routed into the mesh, except for this node's subnet. If empty, only the
    peers' networks are routed.
    """
    extra_task_networks: tuple[str, ...] = ()
    """More networks that are treated like `task_network`."""
    subnet: str = ""
    """The part of the task network that belongs to this node. Addresses in it without a task are
    unreachable. If there is no task network, this is a network behind this host.
    """
    listen_port: int
    peers: tuple[Peer, ...]
    mtu: int = 0
    """The interface's MTU. A value of 0 derives it from the underlay."""
    keepalive_s: int = 25
    """The keepalive interval for idle peers. A value of 0 disables keepalives."""
    keepalive_to_all: bool = True
    """True if every peer gets keepalives, and False if only those that need them do."""
    endpoint: str = ""
    """The endpoint that this node advertises, if it is known."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerStatus:
    """A peer as the device reports it. During a key rotation, one node may have two."""

    public_key: str
    endpoint: str
    allowed_ips: tuple[str, ...]
    latest_handshake: datetime | None
    received_bytes: int = 0
    sent_bytes: int = 0
    idle: bool = False
    """True if the peer needs no keepalives and has answered all traffic. Its last handshake may
    then be of any age.
    """


class Mesh(Protocol):
    """The WireGuard interface of this host, with its address and routes."""

    async def public_key(self) -> str:
        """Returns the base64 public key. The private key is created on demand and stays local."""

    async def next_public_key(self) -> str:
        """Returns the public key that this host will use next, and creates it if necessary."""

    async def switch_key(self) -> None:
        """Activates the next key, if there is one, starting with the next `apply`."""

    async def mtu(self) -> int:
        """Returns the underlay's MTU minus the tunnel overhead."""

    async def apply(self, config: MeshConfig) -> None:
        """Applies the config, and leaves peers that are already correct untouched.

        Call this every few seconds as well, so that unresponsive peers are tried at their other
        endpoints. Peers that cannot be configured are reported in a DriverError after all others
        have been applied.
        """

    async def peers(self) -> tuple[PeerStatus, ...]:
        """Returns the peers that the device reports."""

    async def close(self) -> None:
        """Closes sockets. The interface stays."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BalancerConfig:
    """The inputs of a host's load balancing rules, other than the services."""

    node_id: str
    """The ID of this node, which identifies local endpoints for HOST ports and hairpin NAT."""
    vip_network: str
    task_network: str
    extra_task_networks: tuple[str, ...] = ()
    """More networks that are treated like `task_network`. Changing them disturbs no traffic."""
    mesh_interface: str
    mesh_network: str = ""
    """The network of the nodes, which `allow_from` always admits."""
    gateway: str = ""
    """The address of this host on the task network. It is the source address of the host's own
    connections to virtual IPs.
    """
    ends_connections: bool = False
    """True if a task that is neither an endpoint nor draining counts as gone, unless it still
    responds. Clients that are connected to it get a reset.
    """
    ingress_user: str = ""
    """The user of the ingress's processes, if this is an ingress node."""
    export_network: str = ""
    """The link network, if this host has links. Its addresses are virtual IPs for the packets that
    arrive from a link. Changing it disturbs no traffic.
    """
    own_addresses: tuple[str, ...] = ()
    """The addresses under which others know this host. NAT may translate them, and a router without
    hairpin NAT would drop the host's own packets to them. Changing them disturbs no traffic.
    """
    own_ports: tuple[int, ...] = ()
    """The TCP ports besides published ones that this host serves at `own_addresses`."""
    reserved_ports: tuple[ReservedPort, ...] = field(default=(), compare=False)
    """The ports that are never published, even if they were before or nothing listens on them.
    They are not compared, because they affect only the frontends, which every call updates.
    """

    @property
    def task_networks(self) -> tuple[str, ...]:
        """All networks for tasks."""
        return (self.task_network, *self.extra_task_networks)


class Balancer(Protocol):
    """Maintains virtual IPs and published ports in this host's kernel."""

    @property
    def layout(self) -> str:
        """The name of the rule layout on this host, or an empty string before the first `apply`."""

    async def apply(
        self, config: BalancerConfig, services: Mapping[str, ServiceTraffic]
    ) -> tuple[HeldPort, ...]:
        """Applies the services in one transaction.

        Only services whose objects differ from the last call are examined. Open connections
        continue, including those to draining tasks.

        Call this every few seconds as well, to restore rules that another program removed. A
        published port that is reserved, or that a host process is using, is left out and returned.
        """

    async def close(self) -> None:
        """Releases resources. The rules stay in the kernel."""


class Ipv6Ports(Protocol):
    """Forwards IPv6 clients to the ports that the balancer publishes."""

    async def apply(self, ports: Sequence[Ipv6Port]) -> tuple[HeldPort, ...]:
        """Publishes exactly these ports, if the host has IPv6. Open connections continue.

        Call this every few seconds as well. A failure must not affect IPv4, so it is not raised.
        Instead, the result lists each unavailable port with the reason.
        """


@dataclass(frozen=True, slots=True, kw_only=True)
class GuardConfig:
    """The cluster's networks, which only its nodes and tasks may reach."""

    mesh_network: str
    task_network: str
    extra_task_networks: tuple[str, ...] = ()
    vip_network: str
    task_subnet_prefix: int
    """The prefix length of each node's subnet. The subnet's first address belongs to the node."""

    @property
    def task_networks(self) -> tuple[str, ...]:
        """All networks for tasks."""
        return (self.task_network, *self.extra_task_networks)


@dataclass(frozen=True, slots=True, kw_only=True)
class DropCounts:
    """The number of packets that the firewall has dropped since its rules were loaded."""

    reasons: Mapping[str, int] = field(default_factory=dict)
    tasks: Mapping[str, int] = field(default_factory=dict)
    """The packets from disallowed callers, by the address of the destination task."""


class Guard(Protocol):
    """The firewall that stops this host from forwarding disallowed traffic to its tasks."""

    async def apply(self, config: GuardConfig, callers: Callers) -> None:
        """Applies the rules in one transaction. Open connections continue even if now disallowed.

        Call this every few seconds as well, to restore rules that another program removed.
        """

    async def dropped(self) -> DropCounts:
        """Returns the drop counters, which are empty while no rules are loaded."""


class NodeFirewall(Protocol):
    """The firewall that keeps tasks from certain networks and from this host's private ports."""

    async def apply(self, rules: ProtectionRules | None) -> None:
        """Applies the rules in one transaction, or removes them. Open connections continue.

        Call this every few seconds as well, to restore rules that another program removed.
        """


@dataclass(frozen=True, slots=True, kw_only=True)
class ProbeResult:
    """The result of one health check."""

    healthy: bool
    output: str = ""
    """The reason for a failure: one line of at most 500 characters."""
    known: bool = True
    """False if the result is inconclusive, because the container runtime is unavailable."""


class Prober(Protocol):
    """Runs health checks against a task's own address. Failures are returned, never raised."""

    async def probe(self, check: HealthCheck, instance: Instance, port: int) -> ProbeResult:
        """Runs one check within its timeout. `port` is used if the check's port is 0."""

    async def close(self) -> None:
        """Closes connections."""


class AnalysisRunner(Protocol):
    """Runs rollout analyses from a manager. Failures are returned, never raised."""

    async def examine(self, analysis: Analysis, address: str, port: int) -> ProbeResult:
        """Runs one HTTP or Prometheus analysis within its timeout.

        `address` is the task's address, and `port` is used if the analysis's port is 0.
        """


class WebhookSender(Protocol):
    """Sends requests to validating webhooks from a manager. Failures are returned, never raised."""

    async def post(self, target: WebhookTarget, body: bytes, timeout: timedelta) -> WebhookResponse:
        """Sends the JSON body, without retries. The timeout covers everything, including DNS."""

    def close(self) -> None:
        """Closes idle connections."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolverConfig:
    """The inputs of a host's DNS server, other than the services."""

    domain: str
    listen: tuple[str, ...]
    """The addresses to listen on."""
    allow: tuple[str, ...]
    """The networks that may send queries."""
    forwarders: tuple[str, ...] = ()
    """The upstream DNS servers. If empty, those in the host's resolv.conf are used."""
    other_networks: tuple[str, ...] = ()
    """The networks whose reverse lookups are not forwarded, in addition to those in `allow`."""


class Resolver(Protocol):
    """The host's DNS server, which resolves service names and forwards all other queries."""

    async def apply(self, config: ResolverConfig, names: Mapping[str, tuple[str, ...]]) -> None:
        """Applies the config and `names`, the records of each service from `core/traffic/dns.py`.

        Objects that are identical to those of the last call are not examined. Each name changes
        atomically, so no query sees a partial update.
        """

    async def close(self) -> None:
        """Releases resources. The DNS server keeps running."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlacedFile:
    """A file as it appears inside a task."""

    path: str
    """The absolute path in the container."""
    data: bytes = field(repr=False)
    uid: int = 0
    gid: int = 0
    mode: int = 0o400


class TaskFiles(Protocol):
    """Stores secrets and configs on this host, and provides them to tasks as files.

    Secrets and all task-visible files are kept only in memory. DriverError is raised if they would
    end up on disk.
    """

    def kept(self) -> tuple[TaskFile, ...]:
        """Returns the files that an earlier worker process stored. Secrets do not survive
        reboots.
        """

    def keep(self, file: TaskFile) -> None:
        """Stores the file so that it survives a worker restart."""

    def drop(self, key: FileKey) -> None:
        """Deletes a stored file."""

    def place(
        self, task_id: str, files: Sequence[PlacedFile], container: str = ""
    ) -> tuple[Mount, ...]:
        """Writes the files of the task's own container or of a sidecar, and returns their mounts.

        A container that already has the files keeps them, so this can be repeated while it runs.
        """

    def kept_identities(self) -> Mapping[str, StoredIdentity]:
        """Returns the identities that an earlier worker process stored, by task ID."""

    def keep_identity(self, task_id: str, stored: StoredIdentity) -> None:
        """Stores a task's identity, and replaces each container's identity files as a set."""

    def place_identity(
        self, task_id: str, container: str, identity: TaskIdentity, access: KeyAccess | None
    ) -> Mount:
        """Writes a container's identity files, and returns their mount.

        Without `access`, the runtime gives the key to the container's user.
        """

    def remove(self, task_id: str) -> None:
        """Removes all files that were written for the task."""

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have files."""


class VolumeDriver(Protocol):
    """Manages volumes of one kind on this host. Raises DriverError.

    A third-party driver is a class registered in the entry point group `warren.volume_drivers`. It
    is constructed with the directory under which it may store volumes, and must pass the tests in
    `warren.testing.volume_contract`.
    """

    async def mount(self, volume: Volume) -> Path:
        """Creates the volume if necessary, mounts it, and returns its directory.

        Existing contents, owner and mode are preserved.
        """

    async def unmount(self, volume: Volume) -> None:
        """Releases the volume once no task on this host uses it. Its contents are preserved."""

    async def delete(self, volume: Volume) -> None:
        """Permanently deletes whatever data the driver owns. Called only after a user's removal."""

    async def measure(self, volume: Volume) -> VolumeUsage | None:
        """Returns the volume's usage, or None if it does not exist on this host."""


class CustomVolumeDrivers(Protocol):
    """The volume drivers that the host's owner has installed, which may change at any time."""

    @property
    def statuses(self) -> tuple[DriverStatus, ...]:
        """The state of each driver, sorted by name."""

    async def driver_for(self, volume: Volume) -> VolumeDriver:
        """Returns the volume's driver. Raises DriverError with the reason why it is unusable."""

    async def run(self, changed: Callable[[], None]) -> None:
        """Loads the drivers until canceled, and calls `changed` after `statuses` has changed."""


class HostMounts(Protocol):
    """Mounts file systems on this host, where the container runtime can see them."""

    async def mount(self, kind: str, source: str, target: Path, options: Sequence[str]) -> None:
        """Mounts the file system at `target`. An existing mount there is left unchanged."""

    async def unmount(self, target: Path) -> None:
        """Unmounts `target` and removes the directory."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MountDrivers:
    """The drivers and settings that provide mounts to tasks on this host."""

    volumes: Mapping[str, VolumeDriver]
    """The volume drivers by name."""
    mounts: HostMounts
    mounts_dir: Path
    """The directory where the tasks' tmpfs volumes are mounted."""
    bind_paths: tuple[str, ...] = ()
    """The host paths, with their subdirectories, that the operator allows tasks to bind-mount."""
    custom: CustomVolumeDrivers | None = None
    """The drivers that are not in `volumes`."""


class AcmeClient(Protocol):
    """Orders certificates from a CA with the cluster's account.

    If the CA rejects a request or does not respond, DriverError is raised with the reason. An order
    remains usable only after the subclass AuthorityUnavailable.
    """

    @property
    def thumbprint(self) -> str:
        """The account key's thumbprint, which edge nodes use to respond to HTTP-01 challenges."""

    async def order(self, host: str, replaces: str = "") -> str:
        """Creates an order and returns its URL. `replaces` identifies the certificate to renew."""

    async def complete(self, url: str, key: Secret) -> str:
        """Completes an order and returns its certificate chain in PEM format.

        The call can be repeated with the same key, including by another manager.
        """

    async def renewal_window(self, identifier: str) -> RenewalWindow | None:
        """Returns the renewal window that the CA suggests, or None if it suggests none."""


class TaskNetwork(Protocol):
    """Configures the network that assigns addresses to tasks on this host."""

    async def configure(self, subnet: str, mtu: int) -> None:
        """Writes the CNI configuration for `subnet` if it differs, and enables IP forwarding."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressReport:
    """The result of applying a proxy config."""

    refused: Mapping[str, str] = field(default_factory=dict)
    """The reason why the proxy rejected each route, by route ID. All other routes are served."""
    down: str = ""
    """The reason why the proxy is not running, if it is down."""
    again_after: timedelta | None = None
    """The delay after which `apply` must be called again to finish. Changes to existing tasks,
    route modes and certificates are already in effect, unless `lags` is true.
    """
    lags: bool = False
    """True if a reload that predates the latest changes is in progress. A task that was removed
    since may receive requests until `apply` reports False. It is also True until the reload that
    lets the proxy answer challenges for a new ACME account.
    """
    pending: tuple[str, ...] = ()
    """The IDs of the routes whose latest change is waiting for a reload."""
    delay: str = ""
    """The reason why that reload is delayed."""
    failure: str = ""
    """The error of the last reload. The proxy serves its previous routes, with current tasks."""
    refused_certificates: frozenset[str] = frozenset()
    """The secrets whose latest certificate the proxy is not serving."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteStats:
    """The statistics of one route since the proxy started."""

    sessions: int = 0
    """The number of open sessions."""
    responses: Mapping[str, int] = field(default_factory=dict)
    """The number of responses by status class, such as `2xx`."""
    requests: int = 0
    """The number of requests received, including open ones. With TLS passthrough, connections."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressStats:
    """The statistics of an edge node's proxy."""

    routes: Mapping[str, RouteStats] = field(default_factory=dict)
    """The statistics of each route, by route ID."""
    old_processes: int = 0
    """The number of processes that still serve connections from before a reload."""


class Ingress(Protocol):
    """The ingress proxy of an edge node. It runs without the agent, also after a reboot."""

    async def kept(self) -> ProxyConfig:
        """Returns the config that an earlier agent stored: server slots and secrets, but no
        sites.
        """

    async def apply(self, served: ProxyConfig) -> IngressReport:
        """Serves exactly this config. After it returns, no new request reaches a removed task.

        Call this every few seconds as well. After a DriverError, the proxy is still running with
        its previous config.
        """

    async def figures(self) -> IngressStats:
        """Returns the statistics, which are empty while the proxy is not running."""


class Proxies(Protocol):
    """The sidecar proxies of a node's tasks. They keep running without the agent.

    The methods that query a proxy raise ProxyUnreachable if it does not run or respond.
    """

    async def prepare(self, task_id: str, desired: DesiredProxy) -> Mount:
        """Writes the files from which the proxy starts, and returns their directory.

        It holds the task's key and the proxy's sockets, so no other container may mount it.
        """

    async def apply(
        self, task_id: str, desired: DesiredProxy, load_rules: Callable[[], Awaitable[None]]
    ) -> str:
        """Serves exactly this state. After it returns, no new call reaches a removed endpoint.

        It updates the files even if it raises. Without a change, it only checks that the proxy
        responds. `load_rules` runs the driver's `rules_command` in the proxy's container.
        Returns a warning if the proxy has recently reached a connection limit, or "".
        """

    async def statistics(self, task_id: str) -> ProxyStats:
        """Returns the counters of the proxy's current process."""

    async def is_busy(self, task_id: str) -> bool:
        """Returns whether a request or a TCP connection is in progress. Idle HTTP ones are not."""

    def remove(self, task_id: str) -> None:
        """Deletes the files of a proxy that no longer runs."""

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have proxy files."""


# These names were released and remain as aliases.
StartOrder = StartRequest
CommandOrder = CommandRequest
Dropped = DropCounts
Examiner = AnalysisRunner
Authority = AcmeClient
RouteFigures = RouteStats
IngressFigures = IngressStats
