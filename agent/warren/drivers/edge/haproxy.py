"""Implements `Ingress`: keeps HAProxy in sync with the edge node's desired config.

Tasks, traffic splits, route modes, users and certificates are updated through the runtime API
without interrupting requests. The files are updated immediately afterwards, so HAProxy can start at
any time without the agent.

All other changes need a reload from a new set of files, which is validated before it is activated.
A reload drops no requests, but leaves an old process running until its last connection closes.
Reloads are therefore at least two seconds apart, and an endpoint change never causes one. With a
thousand certificates, a reload takes seconds. Changes during that time are sent to the old process,
and replayed to the new one afterwards.
"""

import asyncio
import logging
import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from warren.config import EDGE_USER
from warren.drivers.balancer.listeners import Listeners
from warren.drivers.edge import (
    changes,
    config_versions,
    files,
    master,
    reloads,
    runtime_api,
    statistics,
    tls,
)
from warren.drivers.edge.changes import Change, SetCertificate
from warren.drivers.edge.config_versions import StoredConfig
from warren.drivers.edge.files import RenderedConfig
from warren.drivers.edge.master import UNIT, HAProxyProcesses
from warren.drivers.edge.protocols import IngressReport, IngressStats
from warren.drivers.edge.rejections import Rejections
from warren.drivers.edge.settings import HostSettings
from warren.drivers.haproxy.sockets import NotRunning
from warren.drivers.host import commands
from warren.model.errors import DriverError
from warren.model.ingress import ProxyConfig
from warren.model.services import Protocol
from warren.model.units import format_bytes_short

log = logging.getLogger(__name__)

RELOAD_INTERVAL = 2.0
"""The minimum time between two reloads, in seconds."""
FAILURE_BACKOFF_FACTOR = 5
"""The factor by which the reload interval grows after a failed reload."""
PORTS = frozenset(((Protocol.TCP, 80), (Protocol.TCP, 443)))
_RELOAD_POLL_INTERVAL = timedelta(seconds=0.1)
"""The poll interval while a reload is in progress."""
_ALERT = re.compile(r"^\[ALERT\]\s*\(\d+\)\s*:\s*(config\s*:\s*)*")


async def restart_unit() -> None:
    """Restarts HAProxy's systemd unit."""
    code, _, stderr = await commands.run(("systemctl", "restart", UNIT))
    if code:
        raise DriverError(f"cannot start {UNIT}: {stderr}")


class HAProxy:
    """Controls the HAProxy instance of one edge node."""

    def __init__(
        self,
        directory: Path,
        run_dir: Path,
        *,
        restart: Callable[[], Awaitable[None]] = restart_unit,
        user: str = EDGE_USER,
        place: HostSettings | None = None,
        listeners: Listeners | None = None,
        reload_pause: float = RELOAD_INTERVAL,
        old_memory_bytes: int = 0,
    ) -> None:
        """Uses `directory` for HAProxy's files and `run_dir` for its sockets.

        `old_memory_bytes` limits the memory of the old processes that reloads leave behind. A value
        of 0 selects a fixed share of the host's memory.
        """
        share = round(reloads.MEMORY_SHARE * master.host_memory_bytes())
        self._old_memory_bytes = old_memory_bytes or share
        self._reload_interval = reload_pause
        self._host_settings = place or HostSettings(
            run_dir=str(run_dir), user=user, ipv6=Path("/proc/net/if_inet6").exists()
        )
        self._processes = HAProxyProcesses(run_dir)
        self._versions = config_versions.ConfigVersions(directory)
        self._restart = restart
        self._listeners = listeners or Listeners()
        self._stored: StoredConfig | None = None
        """The stored config as last read from disk, or None before the first read."""
        self._active_files: Mapping[str, str] = {}
        """The contents of the active files."""
        self._running: ProxyConfig | None = None
        """The config of the running process, or None if unknown."""
        self._process = 0
        self._reloaded_at = float("-inf")
        self._desired = ProxyConfig()
        """The latest desired config, including the parts that HAProxy rejects."""
        self._reload_task: asyncio.Task[None] | None = None
        """The reload that is in progress, or whose result has not been collected yet."""
        self._sent_during_reload: list[Change] = []
        """The changes sent during the reload. Either process may have received them."""
        self._lock = asyncio.Lock()
        """Serializes runtime API commands and file writes."""
        self._rejections = Rejections()
        self._failure = ""
        """The error of the last reload."""
        self._delay = ""
        """The reason why the next reload is delayed."""

    async def kept(self) -> ProxyConfig:
        return (await self._load()).served

    async def apply(self, served: ProxyConfig) -> IngressReport:
        while True:
            async with self._lock:
                report = await self._apply(served)
            if self._reload_task is None or self._running is not None:
                return report
            # No runtime change is possible until the reload ends.
            await asyncio.wait((self._reload_task,))

    async def _apply(self, served: ProxyConfig) -> IngressReport:
        await self._load()
        self._desired = served
        self._rejections.discard_changed(served)
        self._collect_reload()
        down, again_after = "", None
        try:
            process = await self._processes.find()
            if process or self._reload_task is not None:
                again_after = await self._converge(process)
            else:
                await self._start_or_raise()
        except NotRunning as error:
            self._running, down = None, str(error)
        pending: tuple[str, ...] = ()
        if again_after is None:
            self._failure = self._delay = ""
        elif self._running is not None:
            pending = changes.awaiting_reload(self._running, self._accepted())
        elif self._reload_task is None:
            raise DriverError(self._failure or "HAProxy is waiting for a reload")
        return IngressReport(
            refused=self._rejections.problems(served),
            refused_certificates=self._rejections.certificates,
            down=down,
            again_after=again_after,
            lags=self._lags(),
            pending=pending,
            delay=self._delay,
            failure=self._failure,
        )

    def _lags(self) -> bool:
        """Returns True if the managers must not rely on the desired config yet."""
        if self._reload_task is not None and self._sent_during_reload:
            return True
        # The leader asks the CA to validate as soon as the ingress nodes have a new account.
        running = self._running
        is_new_account = running is not None and running.thumbprint != self._desired.thumbprint
        return is_new_account and not self._failure and not self._delay

    async def _converge(self, process: int) -> timedelta | None:
        """Moves the process toward the desired config. Returns the retry delay, or None if done."""
        if self._reload_task is None and process != self._process:
            await self._adopt(self._accepted())
            self._process = process
        if self._running is not None:
            await self._change(changes.between(self._running, self._accepted()))
        if self._reload_task is not None:
            return _RELOAD_POLL_INTERVAL
        if self._running == self._accepted():
            return None
        again_after = await self._reload_delay()
        if again_after is None:
            self._sent_during_reload = []
            self._reload_task = asyncio.create_task(self._reload())
            return _RELOAD_POLL_INTERVAL
        return again_after

    async def figures(self) -> IngressStats:
        try:
            # Only backends are needed, and each has many rows of server slots.
            text = await self._processes.query("show stat -1 2 -1")
            old = await self._processes.old()
        except DriverError:
            return IngressStats()
        sites = self._running.sites if self._running is not None else {}
        names = {name: site.route.id for name, site in sites.items()}
        return statistics.parse(text, len(old), names)

    async def _load(self, *, again: bool = False) -> StoredConfig:
        """Reads the stored config. Other programs change it too: removing an edge deletes it."""
        if self._stored is None or again:
            self._stored = await asyncio.to_thread(self._versions.load)
            self._active_files = self._stored.texts
        return self._stored

    def _accepted(self) -> ProxyConfig:
        """Returns the desired config without the parts that HAProxy has rejected."""
        assert self._stored is not None, "the files are read first"
        previous = self._running or self._stored.served
        return self._rejections.accepted(self._desired, previous.certificates)

    # ------------------------------------------------------------ runtime changes

    async def _adopt(self, served: ProxyConfig) -> None:
        """Takes over a process that this agent has not contacted yet.

        The process started from the stored files, and an earlier agent may have changed it since.
        If `served` has the same structure as the files, all runtime state is sent again.
        """
        self._running = None
        kept = (await self._load(again=True)).served
        rendered = files.render(served, self._host_settings)
        if config_versions.static_parts(rendered.files) == config_versions.static_parts(
            self._active_files
        ):
            updates = changes.full_sync(served, kept)
            # HAProxy uses the certificate from the files until it has accepted the new one.
            secrets = (each.secret for each in updates if isinstance(each, SetCertificate))
            older = {secret: kept.certificates[secret] for secret in secrets}
            self._running = replace(served, certificates={**served.certificates, **older})
            await self._change(updates)

    async def _change(self, updates: tuple[Change, ...]) -> None:
        assert self._running is not None, "the running config must be known"
        if not updates:
            return
        certificates = [each for each in updates if isinstance(each, SetCertificate)]
        others = tuple(each for each in updates if not isinstance(each, SetCertificate))
        after = changes.apply(self._running, others)
        states = {site: files.state(after, site) for site in after.sites}
        if self._reload_task is not None:
            self._sent_during_reload += updates
        try:
            await self._processes.execute(runtime_api.commands(others, states))
            accepted = tuple([each for each in certificates if await self._set_certificate(each)])
        except DriverError:
            self._running, self._process = None, 0  # The next call resends all state.
            raise
        self._running = changes.apply(after, accepted) if accepted else after
        if self._reload_task is None:
            await self._persist(self._running)

    async def _set_certificate(self, change: SetCertificate) -> bool:
        """Sends a certificate and returns True if HAProxy accepted it."""
        name = tls.certificate_name(change.secret)
        reason = await self._processes.replace_certificate(name, change.certificate.pem)
        if reason:
            self._rejections.reject_certificate(change.secret, change.certificate, reason)
        return not reason

    async def _persist(self, served: ProxyConfig) -> None:
        """Updates the active files to match the running process."""
        rendered = files.render(served, self._host_settings)
        await asyncio.to_thread(self._versions.replace, self._active_files, rendered.files)
        self._active_files = rendered.files

    # ------------------------------------------------------------ reloads

    async def _reload_delay(self) -> timedelta | None:
        """Returns how long the next reload must wait, or None if it can start now.

        Before it returns None, it stops old processes that exceed the memory budget.
        """
        elapsed = asyncio.get_running_loop().time() - self._reloaded_at
        shortest = self._reload_interval * (FAILURE_BACKOFF_FACTOR if self._failure else 1)
        if elapsed < shortest:
            return timedelta(seconds=shortest - elapsed)
        old, budget = await self._processes.old(), self._old_memory_bytes
        memory = f"the {format_bytes_short(budget)} that old HAProxy processes may use"
        if self._reload_interval and elapsed < reloads.interval_seconds(old, budget, shortest):
            self._delay = (
                f"the change is delayed by up to a minute: open connections use most of {memory}"
            )
            return timedelta(seconds=shortest)
        for process in reloads.to_stop(old, budget):
            log.warning(
                "closing the connections of process %d to stay within %s", process.pid, memory
            )
            master.stop(process)
        return None

    async def _reload(self) -> None:
        """Reloads HAProxy in the background, while `apply` continues to make runtime changes."""
        old = self._versions.current()
        try:
            served, rendered = await self._write_valid()
            self._reloaded_at = asyncio.get_running_loop().time()
            if not await self._processes.reload():
                raise DriverError(
                    f"HAProxy reload failed (see journalctl -u {UNIT}); the previous configuration "
                    "is still active"
                )
        except DriverError:
            async with self._lock:
                if old is not None:
                    self._versions.activate(old)
                if self._running is not None:
                    await self._persist(self._running)
            raise
        async with self._lock:
            self._process = await self._processes.find()
            await self._record_started(served, rendered)
            await self._replay_changes(served)

    def _collect_reload(self) -> None:
        """Records the result of the reload if it has finished."""
        if self._reload_task is None or not self._reload_task.done():
            return
        task, self._reload_task = self._reload_task, None
        self._failure = self._delay = ""
        try:
            task.result()
        except DriverError as error:
            self._failure, self._reloaded_at = str(error), asyncio.get_running_loop().time()

    async def _replay_changes(self, served: ProxyConfig) -> None:
        """Sends the new process everything that changed after its files were written.

        The process may already have received some changes that have since become obsolete.
        """
        received = changes.apply(served, changes.applicable(served, self._sent_during_reload))
        desired = self._accepted()
        await self._change((*changes.between(received, desired), *changes.between(served, desired)))
        assert self._running is not None, "the running config was just set"
        await self._persist(self._running)

    async def _start_or_raise(self) -> None:
        """Starts HAProxy, and raises NotRunning on any failure, because no route is served then."""
        try:
            await self._start()
        except DriverError as error:
            raise NotRunning(f"this node serves no routes: {error}") from error

    async def _start(self) -> None:
        held = await self._listeners.held(PORTS, excluding="")
        if held:
            (_, port), holder = min(held.items(), key=lambda item: item[0][1])
            raise NotRunning(
                f"port {port} on this ingress node is in use by {holder}: stop that program, or "
                "remove the host from warren_edges"
            )
        await self._load(again=True)
        served, rendered = await self._write_valid()
        self._reloaded_at = asyncio.get_running_loop().time()
        await self._restart()
        self._process = await self._processes.wait_ready()
        await self._record_started(served, rendered)

    async def _record_started(self, served: ProxyConfig, rendered: RenderedConfig) -> None:
        self._active_files, self._running = rendered.files, served
        await asyncio.to_thread(self._versions.remove_inactive)

    async def _write_valid(self) -> tuple[ProxyConfig, RenderedConfig]:
        """Writes and activates a config version that passes HAProxy's check."""
        while True:  # Each iteration excludes one more route or certificate.
            served = self._accepted()
            rendered, alerts = await self._validate(served, keep=True)
            if not alerts:
                return served, rendered
            await self._rejections.trace(served, rendered, alerts, self._validate)

    async def _validate(
        self, served: ProxyConfig, *, keep: bool = False
    ) -> tuple[RenderedConfig, str]:
        """Writes a config version and has HAProxy check it. With `keep`, activates it if valid."""
        rendered = files.render(served, self._host_settings)
        new = await asyncio.to_thread(self._versions.write_new, self._active_files, rendered.files)
        alerts = await _check(new / files.CONFIGURATION)
        if keep and not alerts:
            self._versions.activate(new)
        else:
            await asyncio.to_thread(self._versions.remove_inactive)
        return rendered, alerts.replace(f"{new}/", "")


async def _check(path: Path) -> str:
    """Runs `haproxy -c` and returns its alerts, or an empty string if the file is valid."""
    code, _, stderr = await commands.run_with_stderr(("haproxy", "-c", "-f", str(path)))
    if not code:
        return ""
    # An alert can continue on the following lines.
    joined = re.sub(r"\n(?!\[)\s*", " ", stderr)
    alerts = [line.strip() for line in joined.splitlines() if line.startswith("[ALERT]")]
    if not alerts:  # The process may have been killed. No route is at fault.
        raise DriverError(f"haproxy -c exited with code {code}: {stderr.strip()}")
    return "\n".join(_ALERT.sub("", line) for line in alerts)
