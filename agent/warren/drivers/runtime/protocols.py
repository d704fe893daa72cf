"""Defines the interface of the container runtime and its images."""

import socket
from collections.abc import (
    AsyncGenerator,
    AsyncIterable,
    Collection,
    Mapping,
    Sequence,
)
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Protocol

from warren.copying.roots import ContainerRoot
from warren.drivers.host.protocols import Mount
from warren.model.cdi import ContainerEdits
from warren.model.image_trees import HeldImage, ImageTree
from warren.model.images import DiskSpace, HostImage, ImageFindings
from warren.model.instances import Instance
from warren.model.pushed_images import ImageBlob
from warren.model.services import (
    NetworkMode,
    PullPolicy,
    RegistryAuth,
    TaskTemplate,
)
from warren.model.tasks import Task
from warren.model.usages import Usage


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
    """The command, or empty for the one that the container of an attached one-off has deferred."""
    input: bool = False
    """True if the command accepts input. Otherwise its stdin is empty."""
    terminal: tuple[int, int] | None = None
    """The columns and rows of its terminal, if any. A terminal merges stdout and stderr."""
    user: str = ""
    """The `USER` or `USER:GROUP`, by name or number. If empty, the container's user applies."""
    env: tuple[str, ...] = ()
    """`NAME=VALUE` for each variable to add or override."""
    working_dir: str = ""
    """An absolute path. If empty, the container's working directory applies."""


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

    def connect(self, instance: Instance, port: int) -> AbstractAsyncContextManager[RunningCommand]:
        """Connects to a TCP port on the container's loopback or own address, from its network.

        The connection's two directions are stdin and stdout, and each ends separately. Leaving the
        context before the input has ended resets it. Raises FailedPrecondition if nothing listens.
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


class TaskNetwork(Protocol):
    """Configures the network that assigns addresses to tasks on this host."""

    async def configure(self, subnet: str, mtu: int) -> None:
        """Writes the CNI configuration for `subnet` if it differs, and enables IP forwarding."""
