"""Keeps HAProxy serving what an edge node shall serve. Implements `ports.Ingress`.

Tasks, shares, doors, users and certificates change by socket, while requests go on; the files
follow at once, so that HAProxy may start at any moment, without us. All else needs a reload: a new
set of files, checked before it counts. A reload loses no request, but leaves an old process for as
long as a connection goes on, so there is at most one in two seconds, and never one for an endpoint.
It takes seconds with a thousand certificates. Meanwhile the old process is told what changes, and
the new one is told all of that again.
"""

import asyncio
import logging
import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from warren.drivers import commands
from warren.drivers.balancer.listeners import Listeners
from warren.drivers.edge import changes, files, master, reloads, sets, sockets, statistics
from warren.drivers.edge.changes import Change, SetCertificate
from warren.drivers.edge.files import Written
from warren.drivers.edge.master import UNIT, Processes
from warren.drivers.edge.rejections import Rejections
from warren.drivers.edge.sets import Kept
from warren.drivers.edge.settings import Place
from warren.drivers.edge.sockets import NotRunning
from warren.drivers.ports import IngressFigures, IngressReport
from warren.model.errors import DriverError
from warren.model.ingress import Served
from warren.model.services import Protocol
from warren.model.units import format_bytes_short

log = logging.getLogger(__name__)

RELOAD_PAUSE = 2.0
"""The least seconds from one reload to the next."""
FAILURE_PAUSE_FACTOR = 5
"""After a failed reload, the pause is this many times as long."""
PORTS = frozenset(((Protocol.TCP, 80), (Protocol.TCP, 443)))
_LOOK_AGAIN = timedelta(seconds=0.1)
"""While a reload goes on."""
_ALERT = re.compile(r"^\[ALERT\]\s*\(\d+\)\s*:\s*(config\s*:\s*)*")


async def restart_unit() -> None:
    """HAProxy as systemd runs it."""
    code, _, complaint = await commands.run(("systemctl", "restart", UNIT))
    if code:
        raise DriverError(f"{UNIT} cannot be started: {complaint}")


class HAProxy:
    """One per edge node."""

    def __init__(
        self,
        directory: Path,
        run_dir: Path,
        *,
        restart: Callable[[], Awaitable[None]] = restart_unit,
        place: Place | None = None,
        listeners: Listeners | None = None,
        reload_pause: float = RELOAD_PAUSE,
        old_memory_bytes: int = 0,
    ) -> None:
        """`directory` holds what it starts from, `run_dir` its sockets. `old_memory_bytes` limits
        the processes from before a reload; 0 means a share of the host's memory."""
        share = round(reloads.MEMORY_SHARE * master.host_memory_bytes())
        self._old_memory_bytes = old_memory_bytes or share
        self._reload_pause = reload_pause
        self._place = place or Place(run_dir=str(run_dir), ipv6=Path("/proc/net/if_inet6").exists())
        self._admin = run_dir / "admin.sock"
        self._processes = Processes(run_dir)
        self._sets = sets.Sets(directory)
        self._restart = restart
        self._listeners = listeners or Listeners()
        self._kept: Kept | None = None
        """What the files said when they were looked at; None: not yet."""
        self._texts: Mapping[str, str] = {}
        """The files in use."""
        self._running: Served | None = None
        """What the process has; None: that is not known."""
        self._process = 0
        self._reloaded_at = float("-inf")
        self._wanted = Served()
        """The newest, including what HAProxy rejects."""
        self._renewal: asyncio.Task[None] | None = None
        """A reload that goes on, or has ended since we looked."""
        self._meanwhile: list[Change] = []
        """What was said during the reload. Which of the two processes has heard it is not known."""
        self._lock = asyncio.Lock()
        """Of what is said to HAProxy, and written."""
        self._rejections = Rejections()
        self._failure = ""
        """Why the last reload failed."""
        self._delay = ""
        """Why the next reload waits longer than usual."""

    async def kept(self) -> Served:
        return (await self._load()).served

    async def apply(self, served: Served) -> IngressReport:
        while True:
            async with self._lock:
                report = await self._apply(served)
            if self._renewal is None or self._running is not None:
                return report
            await asyncio.wait((self._renewal,))  # nobody can be told anything before

    async def _apply(self, served: Served) -> IngressReport:
        await self._load()
        self._wanted = served
        self._rejections.forget_changed(served)
        self._end_renewal()
        down, again_after = "", None
        try:
            process = await self._processes.find()
            if process or self._renewal is not None:
                again_after = await self._bring(process)
            else:
                await self._start_anew()
        except NotRunning as error:
            self._running, down = None, str(error)
        pending: tuple[str, ...] = ()
        if again_after is None:
            self._failure = self._delay = ""
        elif self._running is not None:
            pending = changes.awaiting_reload(self._running, self._accepted())
        elif self._renewal is None:
            raise DriverError(self._failure or "HAProxy waits for a reload")
        return IngressReport(
            refused=self._rejections.problems(served),
            refused_certificates=self._rejections.certificates,
            down=down,
            again_after=again_after,
            lags=self._renewal is not None and bool(self._meanwhile),
            pending=pending,
            delay=self._delay,
            failure=self._failure,
        )

    async def _bring(self, process: int) -> timedelta | None:
        """From what the process has to what it shall serve; answers how long the rest must wait."""
        if self._renewal is None and process != self._process:
            await self._adopt(self._accepted())
            self._process = process
        if self._running is not None:
            await self._change(changes.between(self._running, self._accepted()))
        if self._renewal is not None:
            return _LOOK_AGAIN
        if self._running == self._accepted():
            return None
        again_after = await self._rest()
        if again_after is None:
            self._meanwhile = []
            self._renewal = asyncio.create_task(self._renew())
            return _LOOK_AGAIN
        return again_after

    async def figures(self) -> IngressFigures:
        try:
            text = await sockets.ask(self._admin, "show stat")
            old = await self._processes.old()
        except DriverError:
            return IngressFigures()
        sites = self._running.sites if self._running is not None else {}
        names = {name: site.route.id for name, site in sites.items()}
        return statistics.figures(text, len(old), names)

    async def _load(self, *, again: bool = False) -> Kept:
        """Others write them, too: who takes this node out of the ingress removes them all."""
        if self._kept is None or again:
            self._kept = await asyncio.to_thread(self._sets.load)
            self._texts = self._kept.texts
        return self._kept

    def _accepted(self) -> Served:
        """Return what is wanted, without what HAProxy has rejected."""
        assert self._kept is not None, "the files are read first"
        previous = self._running or self._kept.served
        return self._rejections.accepted(self._wanted, previous.certificates)

    # ------------------------------------------------------------ without a reload

    async def _adopt(self, served: Served) -> None:
        """A process that we have not spoken to yet has started from the files, and may have heard
        more from an agent before this one. If `served` has places for the same, it is told all."""
        self._running = None
        kept = (await self._load(again=True)).served
        written = files.write(served, self._place)
        if sets.frame(written.files) == sets.frame(self._texts):
            news = changes.everything(served, kept)
            # Until HAProxy has taken a certificate, it has the one from the files.
            secrets = (each.secret for each in news if isinstance(each, SetCertificate))
            older = {secret: kept.certificates[secret] for secret in secrets}
            self._running = replace(served, certificates={**served.certificates, **older})
            await self._change(news)

    async def _change(self, news: tuple[Change, ...]) -> None:
        assert self._running is not None, "only a known one is changed"
        if not news:
            return
        certificates = [each for each in news if isinstance(each, SetCertificate)]
        others = tuple(each for each in news if not isinstance(each, SetCertificate))
        after = changes.carry_out(self._running, others)
        states = {site: files.state(after, site) for site in after.sites}
        if self._renewal is not None:
            self._meanwhile += news
        try:
            await sockets.tell(self._admin, sockets.commands(others, states))
            taken = tuple([each for each in certificates if await self._set_certificate(each)])
        except DriverError:
            self._running, self._process = None, 0  # it is told all again
            raise
        self._running = changes.carry_out(after, taken) if taken else after
        if self._renewal is None:
            await self._follow(self._running)

    async def _set_certificate(self, change: SetCertificate) -> bool:
        """Return whether HAProxy has taken the certificate."""
        reason = await sockets.replace_certificate(self._admin, change)
        if reason:
            self._rejections.reject_certificate(change.secret, change.certificate, reason)
        return not reason

    async def _follow(self, served: Served) -> None:
        """The files say what the process has been told."""
        written = files.write(served, self._place)
        await asyncio.to_thread(self._sets.replace, self._texts, written.files)
        self._texts = written.files

    # ------------------------------------------------------------ with one

    async def _rest(self) -> timedelta | None:
        """Return how long the next reload must wait. Before a reload, make room for one more old
        process."""
        elapsed = asyncio.get_running_loop().time() - self._reloaded_at
        shortest = self._reload_pause * (FAILURE_PAUSE_FACTOR if self._failure else 1)
        if elapsed < shortest:
            return timedelta(seconds=shortest - elapsed)
        old, budget = await self._processes.old(), self._old_memory_bytes
        memory = f"the {format_bytes_short(budget)} that old HAProxy processes may use"
        if self._reload_pause and elapsed < reloads.pause_seconds(old, budget, shortest):
            self._delay = f"the change waits up to a minute: open connections hold most of {memory}"
            return timedelta(seconds=shortest)
        for process in reloads.to_stop(old, budget):
            log.warning("closing the connections of process %d, to stay in %s", process.pid, memory)
            master.stop(process)
        return None

    async def _renew(self) -> None:
        """While `apply` goes on with what needs no reload."""
        old = self._sets.current()
        try:
            served, written = await self._write_good()
            self._reloaded_at = asyncio.get_running_loop().time()
            reason = await self._processes.reload()
            if reason:
                raise DriverError(f"HAProxy keeps its previous routes: the reload {reason}")
        except DriverError:
            async with self._lock:
                if old is not None:
                    self._sets.lead_to(old)
                if self._running is not None:
                    await self._follow(self._running)
            raise
        async with self._lock:
            self._process = await self._processes.find()
            await self._note_new(served, written)
            await self._tell_again(served)

    def _end_renewal(self) -> None:
        """Record the outcome of a reload that is over."""
        if self._renewal is None or not self._renewal.done():
            return
        renewal, self._renewal = self._renewal, None
        self._failure = self._delay = ""
        try:
            renewal.result()
        except DriverError as error:
            self._failure, self._reloaded_at = str(error), asyncio.get_running_loop().time()

    async def _tell_again(self, served: Served) -> None:
        """What has changed since the files were written. The new process may have heard some of
        it already, which is no longer wanted."""
        heard = changes.carry_out(served, changes.known(served, self._meanwhile))
        wanted = self._accepted()
        await self._change((*changes.between(heard, wanted), *changes.between(served, wanted)))
        assert self._running is not None, "it has just been told"
        await self._follow(self._running)

    async def _start_anew(self) -> None:
        """Whatever goes wrong, nothing is served."""
        try:
            await self._start()
        except DriverError as error:
            raise NotRunning(f"no route is served here: {error}") from error

    async def _start(self) -> None:
        held = await self._listeners.held(PORTS, besides="")
        if held:
            (_, port), holder = min(held.items(), key=lambda item: item[0][1])
            raise NotRunning(
                f"port {port} of this edge node is held by {holder}: stop that program, or take"
                " the host out of warren_edges"
            )
        await self._load(again=True)
        served, written = await self._write_good()
        self._reloaded_at = asyncio.get_running_loop().time()
        await self._restart()
        self._process = await self._processes.wait_up()
        await self._note_new(served, written)

    async def _note_new(self, served: Served, written: Written) -> None:
        self._texts, self._running = written.files, served
        await asyncio.to_thread(self._sets.remove_others)

    async def _write_good(self) -> tuple[Served, Written]:
        """Write a set that HAProxy can start from, and use it from now on."""
        while True:  # Each round leaves out one more route or certificate.
            served = self._accepted()
            written, alerts = await self._try(served, keep=True)
            if not alerts:
                return served, written
            await self._rejections.trace(served, written, alerts, self._try)

    async def _try(self, served: Served, *, keep: bool = False) -> tuple[Written, str]:
        """Have HAProxy check a new set. With `keep`, a good one becomes the current set."""
        written = files.write(served, self._place)
        new = await asyncio.to_thread(self._sets.write_new, self._texts, written.files)
        alerts = await _check(new / files.CONFIGURATION)
        if keep and not alerts:
            self._sets.lead_to(new)
        else:
            await asyncio.to_thread(self._sets.remove_others)
        return written, alerts.replace(f"{new}/", "")


async def _check(path: Path) -> str:
    """What HAProxy has against it, alerts alone; empty: nothing."""
    code, _, complaints = await commands.run_whole(("haproxy", "-c", "-f", str(path)))
    if not code:
        return ""
    # An alert can continue on the following lines.
    joined = re.sub(r"\n(?!\[)\s*", " ", complaints)
    alerts = [line.strip() for line in joined.splitlines() if line.startswith("[ALERT]")]
    if not alerts:  # It was killed, for example. No route is to blame.
        raise DriverError(f"haproxy -c ended with exit code {code}: {complaints.strip()}")
    return "\n".join(_ALERT.sub("", line) for line in alerts)
