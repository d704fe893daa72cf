"""Implements `Proxies`: keeps the HAProxy of each task in sync with its desired state.

    <run_dir>/proxies/<task id>/     in memory, for root only, and mounted only in the proxy

The files are written before the process is changed, so a proxy that restarts is current without
the agent. Endpoints, weights, callers and certificates change through the runtime API, and
everything else by a reload. A listener exists before a rule redirects to it, and until none does.
"""

import asyncio
import shutil
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from warren.drivers.haproxy import sockets
from warren.drivers.host import commands, fallbacks
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.protocols import Mount
from warren.drivers.proxy import config, redirects, servers, statistics, stored_layout
from warren.drivers.proxy.control import ProxyControl
from warren.files import write_atomic
from warren.model.errors import DriverError, ProxyUnreachable
from warren.model.proxies import HTTP2
from warren.model.proxy_plans import DesiredProxy, ProxyLayout, ProxyPlan
from warren.model.proxy_stats import ProxyStats
from warren.shielding import shielded

Arrange = Callable[[ProxyPlan, str, ProxyLayout], ProxyLayout]
"""The signature of `core.proxies.layout.arrange`."""

_RULES, _LAYOUT = "rules.nft", "layout.json"
_RULES_PENDING = "rules.pending"
"""A file that exists while the task's namespace may have other rules than those in `_RULES`."""


def rules_command(nft: str) -> tuple[str, ...]:
    """Returns the command that loads the redirect rules in the proxy's container."""
    return (nft, "-f", f"{config.DIRECTORY}/{_RULES}")


def haproxy_command(haproxy: str) -> tuple[str, ...]:
    """Returns the command that the container runs after `rules_command`."""
    master = f"{config.DIRECTORY}/{sockets.MASTER},mode,600"
    return (haproxy, "-W", "-S", master, "-f", f"{config.DIRECTORY}/{config.CONFIG}")


class HAProxySidecars:
    """Controls the proxies of one node's tasks."""

    def __init__(self, run_dir: Path, arrange: Arrange) -> None:
        self._directory = run_dir / "proxies"
        self._arrange = arrange
        self._proxies: dict[str, _Proxy] = {}
        self._finds_sockets: asyncio.Task[bool] | None = None

    async def prepare(self, task_id: str, desired: DesiredProxy) -> Mount:
        directory = self._directory / task_id
        with as_driver_error("create the proxy's directory"):
            self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            directory.mkdir(mode=0o700, exist_ok=True)
        await (await self._proxy(task_id)).prepare(desired)
        return Mount(source=directory, target=config.DIRECTORY, read_only=False)

    async def apply(
        self, task_id: str, desired: DesiredProxy, load_rules: Callable[[], Awaitable[None]]
    ) -> str:
        return await (await self._proxy(task_id)).apply(desired, load_rules)

    async def statistics(self, task_id: str) -> ProxyStats:
        return await (await self._proxy(task_id)).statistics()

    async def is_busy(self, task_id: str) -> bool:
        return await ProxyControl(self._directory / task_id).has_streams()

    def remove(self, task_id: str) -> None:
        self._proxies.pop(task_id, None)
        with as_driver_error(f"remove the proxy files of {task_id}"), suppress(FileNotFoundError):
            shutil.rmtree(self._directory / task_id)

    def task_ids(self) -> frozenset[str]:
        return frozenset(path.name for path in self._directory.glob("*"))

    async def _proxy(self, task_id: str) -> "_Proxy":
        self._finds_sockets = self._finds_sockets or asyncio.create_task(_finds_sockets())
        finds_sockets = await shielded(self._finds_sockets)
        if task_id not in self._proxies:
            directory = self._directory / task_id
            if not directory.is_dir():
                raise ProxyUnreachable("the proxy has not been started")
            self._proxies[task_id] = _Proxy(directory, self._arrange, finds_sockets=finds_sockets)
        return self._proxies[task_id]


async def _finds_sockets() -> bool:
    """Returns whether nftables can look up sockets on this host. That needs a kernel module."""
    try:
        code, _, stderr = await commands.run(("nft", "-c", "-f", "-"), redirects.SOCKET_CHECK)
    except DriverError as error:
        code, stderr = 1, str(error)
    if code:
        fallbacks.report("proxies accept calls while their application does not listen", stderr)
    return not code


@dataclass(frozen=True, slots=True, kw_only=True)
class _Served:
    """The state of a running process."""

    desired: DesiredProxy
    layout: ProxyLayout
    structure: str


class _Proxy:
    """The files and the process of one task's proxy."""

    def __init__(self, directory: Path, arrange: Arrange, *, finds_sockets: bool) -> None:
        self._directory = directory
        self._finds_sockets = finds_sockets
        self._arrange = arrange
        self._control = ProxyControl(directory)
        self._lock = asyncio.Lock()
        self._files: dict[str, str] = {}
        """The contents of the files, as far as they have been read or written."""
        self._layout = stored_layout.decode(self._read(_LAYOUT))
        """The layout in the files."""
        self._sections: tuple[config.Section, ...] = ()
        """The sections in the files, which are held so that they are not rendered again."""
        self._served: _Served | None = None
        """None while the process may differ from the files: it is new, or a change has failed."""
        self._is_full = False

    async def prepare(self, desired: DesiredProxy) -> None:
        async with self._lock:
            self._served = None
            layout = self._arrange(desired.plan, desired.address, self._layout)
            self._write_config(desired, layout)
            self._write_rules(desired, layout)

    async def apply(self, desired: DesiredProxy, load_rules: Callable[[], Awaitable[None]]) -> str:
        async with self._lock:
            served, self._served = self._served, None
            if served is not None and served.desired == desired:
                worker = await self._control.worker()
                if worker.structure == served.structure:
                    self._served, self._is_full = served, worker.is_full
                    return self._warning(desired)
                served = None
            layout = self._arrange(desired.plan, desired.address, self._layout)
            removed = {name: each for name, each in self._layout.items() if name not in layout}
            try:
                served = await self._serve(served, desired, {**layout, **removed})
            finally:
                self._write_rules(desired, layout)
            if (self._directory / _RULES_PENDING).exists():
                await load_rules()
                with as_driver_error("write the proxy's files"):
                    (self._directory / _RULES_PENDING).unlink()
            self._served = await self._serve(served, desired, layout) if removed else served
            return self._warning(desired)

    async def statistics(self) -> ProxyStats:
        callees = {
            servers.backend_name(name): (each.callee, each.port.target)
            for name, each in self._layout.items()
        }
        return statistics.parse(await self._control.query(statistics.command(callees)), callees)

    def _warning(self, desired: DesiredProxy) -> str:
        limit = desired.settings.max_connections
        text = f"it has rejected connections: raise proxy.max_connections, which is {limit}"
        return text if self._is_full else ""

    async def _serve(
        self, before: _Served | None, desired: DesiredProxy, layout: ProxyLayout
    ) -> _Served:
        """Changes the files and then the process. Without `before`, it sends all runtime state."""
        structure = self._write_config(desired, layout)
        if before is None or before.structure != structure:
            worker = await self._control.worker()
            running, certificate = worker.structure, worker.certificate
        else:
            running = before.structure
            certificate = config.certificate_digest(before.desired.identity)
        if running != structure:
            await self._reload(desired)
        else:
            if before is None:  # An earlier agent may have stopped in the middle of a reload.
                await self._control.limit_inbound(config.total_connections(desired.settings))
            known = before.layout if before is not None and before.structure == structure else {}
            await self._control.execute(servers.commands(known, layout))
            if certificate != config.certificate_digest(desired.identity):
                await self._control.replace_identity(desired.identity)
        if before is None or before.desired.plan.callers != desired.plan.callers:
            await self._control.replace_callers(desired.plan.callers)
        return _Served(desired=desired, layout=layout, structure=structure)

    async def _reload(self, desired: DesiredProxy) -> None:
        # A stopping process greets a new HTTP/2 connection with GOAWAY, and the calls that waited
        # for its handshake fail. New connections therefore wait in the kernel for the new process.
        pauses = any(port.app_protocol in HTTP2 for port in desired.plan.ports)
        try:
            if pauses:
                await self._control.limit_inbound(0)
            if not await self._control.reload():
                raise DriverError("the proxy cannot load its new configuration; see its log")
        except DriverError:
            await self._control.limit_inbound(config.total_connections(desired.settings))
            raise

    def _write_config(self, desired: DesiredProxy, layout: ProxyLayout) -> str:
        """Writes the files that HAProxy reads, and returns the digest of their structure."""
        rendered = config.render(desired, layout)
        self._write({_LAYOUT: stored_layout.encode(layout)})
        self._layout, self._sections = layout, rendered.sections
        self._write(
            {
                **config.scripts(),
                config.CA: desired.identity.trusted_cas,
                config.CERTIFICATE: config.certificate_file(desired.identity),
                config.CALLERS: "".join(f"{name}\n" for name in sorted(desired.plan.callers)),
                config.CONFIG: rendered.text,
            }
        )
        return rendered.structure

    def _write_rules(self, desired: DesiredProxy, layout: ProxyLayout) -> None:
        """Writes the rules. The first ones are never pending, because the container loads them."""
        rules = redirects.render(desired, layout, finds_sockets=self._finds_sockets)
        if self._read(_RULES) not in ("", rules):
            with as_driver_error("write the proxy's files"):
                (self._directory / _RULES_PENDING).touch()
        self._write({_RULES: rules})

    def _read(self, name: str) -> str:
        if name not in self._files:
            with as_driver_error("read the proxy's files"), suppress(FileNotFoundError):
                self._files[name] = (self._directory / name).read_text(errors="replace")
        return self._files.get(name, "")

    def _write(self, files: Mapping[str, str]) -> None:
        for name, text in files.items():
            if self._files.get(name) != text:
                with as_driver_error("write the proxy's files"):
                    write_atomic(self._directory / name, text.encode(), durable=False)
                self._files[name] = text
