"""Provides an in-memory `drivers.ports.Runtime` for tests.

It passes the contract tests of the real driver (tests/contract/drivers/runtime/test_runtime.py).
Nothing happens spontaneously: a process runs until the test calls `exit`, unless its `Program`
exits immediately. IDs, addresses and ordering are deterministic.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from ipaddress import IPv4Network

from warren.drivers.runtime import image_platforms
from warren.drivers.runtime.protocols import ExecOutput, StartRequest
from warren.model.errors import (
    CredentialsRefused,
    DeadlineExceeded,
    DriverError,
    ImageUnavailable,
    RuntimeUnavailable,
    WarrenError,
)
from warren.model.instances import Instance, InstanceState
from warren.model.services import NetworkMode, PullPolicy, RegistryAuth, TaskTemplate
from warren.model.tasks import Task
from warren.model.usages import Usage

_EPOCH = datetime(2026, 1, 1, tzinfo=UTC)
_Key = tuple[str, str, int]
"""The task ID, container name and attempt of an instance."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Program:
    """The behavior of a container's process. By default, it runs until it is stopped."""

    exit_code: int | None = None
    """The code with which it exits immediately after starting, if set."""
    output: tuple[str, ...] = ()
    """The lines of standard output that are written to the log at startup."""
    stop_exit_code: int = 143
    """The exit code after it receives its stop signal."""
    ignores_stop_signal: bool = False
    """True if it must be killed after the grace period."""


class FakeRuntime:
    """An in-memory `Runtime`. Tests can read and write its public attributes."""

    def __init__(
        self,
        *,
        now: Callable[[], datetime] = lambda: _EPOCH,
        subnet: str = "10.88.1.0/24",
        images: Sequence[str] | None = None,
    ) -> None:
        """Takes the `images` that exist in registries. None means that every image exists."""
        self.now = now
        self.registry: set[str] | None = None if images is None else set(images)
        self.credentials: dict[str, RegistryAuth] = {}
        """The credentials that each image requires. Other images need none."""
        self.platforms: dict[str, tuple[str, ...]] = {}
        """The available platforms of each image that lacks a build for this host."""
        self.local_images: set[str] = set()
        self.users: set[str] | None = None
        """The user names that images contain. With None, every name exists."""
        self.groups: set[str] | None = None
        """The group names that images contain. With None, every name exists."""
        self.pulls: list[str] = []
        """The images that were pulled, in order."""
        self.fetched: set[str] = set()
        """The pushed images that `FakeContent` has installed."""
        self.programs: dict[tuple[str, ...], Program] = {}
        """The programs by command and arguments, or by image alone as `(image,)`."""
        self.outputs: dict[tuple[str, ...], ExecOutput | WarrenError] = {}
        """The results of `execute`, by command. Other commands succeed without output."""
        self.used: dict[str, Usage] = {}
        """The resource usage by task ID. The default is one idle process."""
        self.orders: list[StartRequest] = []
        """The start requests, including those that failed."""
        self.stops: list[tuple[str, str, timedelta]] = []
        """The task ID, signal and grace period of every stop."""
        self.signals: list[tuple[str, str, str]] = []
        """The task ID, container name and signal of every `send_signal` that reached a process."""
        self.failures: dict[str, deque[WarrenError]] = {}
        self.hold: dict[str, asyncio.Event] = {}
        """The events that calls wait for before they do anything, by method name."""
        self._instances: dict[_Key, Instance] = {}
        self._programs: dict[_Key, Program] = {}
        self._addresses = [str(a) for a in IPv4Network(subnet).hosts()][1:]
        self._used: dict[str, str] = {}
        """The address of each sandbox."""
        self._dead: set[str] = set()
        """The sandboxes that still exist but accept no new containers."""
        self._serial = 0
        self._ended = asyncio.Event()

    def fail_next(self, method: str, *errors: WarrenError) -> None:
        """Makes the next calls to `method` raise `errors`, one per call."""
        self.failures.setdefault(method, deque()).extend(errors)

    def exit(self, task_id: str, code: int, *, message: str = "", container: str = "") -> Instance:
        """Makes the process of the latest instance of the task, or of its sidecar, exit."""
        key = max(key for key in self._instances if key[:2] == (task_id, container))
        return self._end(key, code, message)

    def lose(self, task_id: str) -> None:
        """Kills the task's sandboxes and their containers, as a reboot would."""
        for key in [key for key in self._instances if key[0] == task_id]:
            self._dead.add(self._instances[key].sandbox_id)
            self._instances[key] = replace(self._instances[key], address="")
            if self._instances[key].state is InstanceState.RUNNING:
                self._instances[key] = replace(
                    self._instances[key], state=InstanceState.BROKEN, message="sandbox is dead"
                )

    def users_of(self, image: str) -> tuple[str, ...]:
        """Returns the IDs of the tasks that have a container of the image."""
        images = {(o.task.id, o.container, o.attempt): o.task.template.image for o in self.orders}
        return tuple(sorted({key[0] for key in self._instances if images[key] == image}))

    async def version(self) -> str:
        await self._enter("version")
        return "fake 1.0"

    async def attaches_devices(self) -> bool:
        await self._enter("attaches_devices")
        return True

    async def instances(self) -> tuple[Instance, ...]:
        await self._enter("instances")
        return tuple(self._instances[key] for key in sorted(self._instances))

    async def wait_end(self) -> None:
        await self._enter("wait_end")
        await self._ended.wait()
        self._ended.clear()

    async def ensure_image(self, image: str, policy: PullPolicy, auth: RegistryAuth | None) -> str:
        await self._enter("ensure_image")
        if policy is PullPolicy.NEVER and image not in self.local_images:
            raise ImageUnavailable(
                f"image {image} is not on this node, and the pull policy is never"
            )
        if policy is PullPolicy.ALWAYS or image not in self.local_images:
            self._pull(image, auth)
        return digest_of(image)

    async def start(self, order: StartRequest) -> Instance:
        self.orders.append(order)
        await self._enter("start")
        key = (order.task.id, order.container, order.attempt)
        if key in self._instances:
            return self._instances[key]
        if order.task.template.image not in {*self.local_images, ""}:
            raise ImageUnavailable(f"image {order.task.template.image} is not on this node")
        self._check_user(order.task)
        self._serial += 1
        sandbox_id = self._sandbox(order)
        self._instances[key] = Instance(
            task_id=order.task.id,
            container=order.container,
            attempt=order.attempt,
            sandbox_id=sandbox_id,
            container_id=f"container-{self._serial}",
            state=InstanceState.RUNNING,
            address=self._used[sandbox_id],
            started_at=self.now(),
            image_digest=digest_of(order.task.template.image),
        )
        self._run(key, order, self._program(order.task.template))
        return self._instances[key]

    async def stop(self, instance: Instance, *, signal: str, grace: timedelta) -> None:
        await self._enter("stop")
        self.stops.append((instance.task_id, signal, grace))
        key = _key(instance)
        known = self._instances.get(key)
        if known is None or known.state is not InstanceState.RUNNING:
            return
        program = self._programs[key]
        killed = program.ignores_stop_signal or grace <= timedelta()
        self._end(key, 137 if killed else program.stop_exit_code, "")

    async def send_signal(self, instance: Instance, signal: str) -> None:
        await self._enter("send_signal")
        known = self._instances.get(_key(instance))
        if known is not None and known.state is InstanceState.RUNNING:
            self.signals.append((instance.task_id, instance.container, signal))

    async def remove(self, instance: Instance) -> None:
        await self._enter("remove")
        self._instances.pop(_key(instance), None)
        if any(i.sandbox_id == instance.sandbox_id for i in self._instances.values()):
            return
        self._dead.discard(instance.sandbox_id)
        address = self._used.pop(instance.sandbox_id, None)
        if address is not None and not instance.sandbox_id.startswith("host-"):
            self._addresses.append(address)

    async def execute(
        self, instance: Instance, command: Sequence[str], timeout: timedelta
    ) -> ExecOutput:
        await self._enter("execute")
        known = self._instances.get(_key(instance))
        if known is None or known.state is not InstanceState.RUNNING:
            raise DriverError(f"task {instance.task_id} is not running")
        default_output = ExecOutput(stdout=b"", stderr=b"", exit_code=0)
        if tuple(command) == ("cat", "/etc/hosts"):
            hosts = self._order(known).hosts(known.address)
            default_output = replace(default_output, stdout=hosts.encode())
        output = self.outputs.get(tuple(command), default_output)
        if isinstance(output, WarrenError):
            raise output
        if timeout <= timedelta():
            raise DeadlineExceeded(f"{' '.join(command)} did not finish within {timeout}")
        return output

    async def reopen_log(self, instance: Instance) -> None:
        await self._enter("reopen_log")
        known = self._instances.get(_key(instance))
        if known is None or known.state is not InstanceState.RUNNING:
            raise DriverError(f"task {instance.task_id} is not running")
        self._order(instance).log_path.touch()

    async def usages(self, instances: Sequence[Instance]) -> Mapping[str, Usage]:
        await self._enter("usages")
        known = (self._instances.get(_key(each)) for each in instances)
        running = (each for each in known if each and each.state is InstanceState.RUNNING)
        return {each.task_id: self.used.get(each.task_id, Usage(processes=1)) for each in running}

    async def close(self) -> None:
        """Does nothing. The instances stay."""

    async def _enter(self, method: str) -> None:
        if method in self.hold:
            await self.hold[method].wait()
        if self.failures.get(method):
            raise self.failures[method].popleft()

    def _order(self, instance: Instance) -> StartRequest:
        """Returns the latest request that started the instance."""
        newest = (o for o in reversed(self.orders) if o.task.id == instance.task_id)
        return next(
            o for o in newest if (o.container, o.attempt) == (instance.container, instance.attempt)
        )

    def _pull(self, image: str, auth: RegistryAuth | None) -> None:
        registry = image.partition("/")[0]
        if image in self.credentials and auth != self.credentials[image]:
            problem = "requires credentials" if auth is None else "rejected the credentials"
            kind = ImageUnavailable if auth is None else CredentialsRefused
            raise kind(f"cannot pull image {image}: registry {registry} {problem}")
        if self.registry is not None and image not in self.registry:
            raise ImageUnavailable(f"image {image} does not exist in its registry")
        if image in self.platforms:
            raise ImageUnavailable(image_platforms.mismatch_message(image, self.platforms[image]))
        self.pulls.append(image)
        self.local_images.add(image)

    def _check_user(self, task: Task) -> None:
        user, _, group = task.template.user.partition(":")
        for noun, name, known, file in (
            ("user", user, self.users, "/etc/passwd"),
            *(
                ("group", each, self.groups, "/etc/group")
                for each in (group, *task.template.security.groups)
            ),
        ):
            if name and not name.isdecimal() and known is not None and name not in known:
                reason = f"{noun} {name} is not in the image's {file}"
                raise DriverError(f"cannot start {task.name}: {reason}")

    def _sandbox(self, order: StartRequest) -> str:
        """Returns the requested sandbox if it is alive, or else a new one with an address."""
        if order.sandbox_id in self._used and order.sandbox_id not in self._dead:
            return order.sandbox_id
        if order.sandbox_id and order.whole_template is not None:
            raise RuntimeUnavailable(f"the sandbox of {order.task.name} has stopped")
        if order.task.template.network_mode is NetworkMode.HOST:
            self._used[f"host-sandbox-{self._serial}"] = order.node_address
            return f"host-sandbox-{self._serial}"
        if not self._addresses:
            raise DriverError("no free address in the node's task subnet")
        sandbox_id = f"sandbox-{self._serial}"
        self._used[sandbox_id] = self._addresses.pop(0)
        return sandbox_id

    def _program(self, template: TaskTemplate) -> Program:
        command = (*template.command, *template.args)
        return self.programs.get(command) or self.programs.get((template.image,)) or Program()

    def _run(self, key: _Key, order: StartRequest, program: Program) -> None:
        self._programs[key] = program
        if program.output:
            order.log_path.parent.mkdir(parents=True, exist_ok=True)
            stamp = self.now().isoformat().replace("+00:00", "Z")
            lines = (f"{stamp} stdout F {line}\n" for line in program.output)
            order.log_path.write_text("".join(lines))
        if program.exit_code is not None:
            self._end(key, program.exit_code, "")

    def _end(self, key: _Key, code: int, message: str) -> Instance:
        self._ended.set()
        self._instances[key] = replace(
            self._instances[key],
            state=InstanceState.EXITED,
            exit_code=code,
            finished_at=self.now(),
            message=message or ("Completed" if code == 0 else "Error"),
        )
        return self._instances[key]


def _key(instance: Instance) -> _Key:
    return instance.task_id, instance.container, instance.attempt


def digest_of(image: str) -> str:
    """Returns the fake's digest for the image, which is also its ID."""
    return "sha256:" + (image.encode().hex() * 64)[:64]
