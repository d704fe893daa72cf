"""The name server of this host: unbound, with the names of services as local data. Implements
`ports.Resolver`.

unbound runs as a unit of its own (roles/dns) from files that are written here, so that it answers
when the agent and all managers are dead, also after a restart of the host. It is told what changes
over its control socket, by the commands of `unbound_plan.py`; the files follow. They are many, so
that a change writes a small one, and are not synced: who starts the host starts the worker too,
which puts right what a power cut took.

While the file `changing` is there, unbound may know something else than the files. Who finds it, or
finds unbound with other settings, writes all files anew and restarts it: that costs a pause, and no
wrong answer. So does, now and then, memory: unbound frees that of local data only when it ends
(about 2 KB for each change of three addresses).

`reload` has stopped unbound before (NLnetLabs/unbound #1230). In Debian 12's version zones that are
added by command harm others (#868), so none is; and it reads the end of a command for ever if it
ends without its last line, so a command is handed to the kernel in one piece.

Files are in unbound's own directory: Debian's AppArmor profile lets it read nowhere else.
"""

import asyncio
import os
import re
import socket
import zlib
from collections.abc import Awaitable, Callable, Iterable, Mapping
from pathlib import Path

from warren import files
from warren.drivers import commands
from warren.drivers.names import unbound_plan, unbound_settings
from warren.drivers.ports import ResolverConfig
from warren.model.constraints import NameServer
from warren.model.errors import DriverError, PartlyApplied
from warren.state import maps

DIRECTORY = Path("/var/lib/unbound/warren")
UNIT = "warren-dns.service"
PIECES = 64
MEMORY_BYTES_GROWN_MAX = 64 << 20
"""Above twice what unbound had at its start: 50 MB with 10,000 services of three tasks."""
_LINES_MAX = 500
_COMMAND_BYTES_MAX = 4 << 20
_ANSWER_SECONDS = 5.0
_PAUSE = 0.02
_ADDRESS = NameServer()
_LOG_PREFIX = re.compile(r"^\[\d+\] unbound-checkconf\[[\d:]+\] ")


class _LocalData:
    """What unbound knows of services, in the pieces that are files."""

    def __init__(self) -> None:
        self.pieces: tuple[dict[str, tuple[str, ...]], ...] = tuple({} for _ in range(PIECES))
        self.requested: Mapping[str, tuple[str, ...]] | None = None
        """The records that were last asked for, if none of them was refused."""
        self.memory_bytes = 0
        """What unbound had when it had started."""
        self.process = 0
        """The one that knows it."""

    def of(self, service: str) -> tuple[str, ...]:
        return self.pieces[_piece(service)].get(service, ())

    def put(self, service: str, records: tuple[str, ...]) -> None:
        if records:
            self.pieces[_piece(service)][service] = records
        else:
            self.pieces[_piece(service)].pop(service, None)

    def differing(self, names: Mapping[str, tuple[str, ...]]) -> list[str]:
        """Services of which it knows something else."""
        if self.requested is None:
            looked_at: Iterable[str] = {*names, *(name for piece in self.pieces for name in piece)}
        else:
            looked_at = maps.changed_keys(self.requested, names)
        return sorted(name for name in looked_at if names.get(name, ()) != self.of(name))


class Unbound:
    """Tells unbound what changed, and keeps it on disk."""

    def __init__(
        self,
        directory: Path = DIRECTORY,
        *,
        restart: Callable[[], Awaitable[None]] | None = None,
        resolv_conf: Path = Path("/etc/resolv.conf"),
        resolved_servers: Path = Path("/run/systemd/resolve/resolv.conf"),
    ) -> None:
        self._directory = directory
        self._restart = restart or _restart_unit
        self._resolv_conf = resolv_conf
        self._resolved_servers = resolved_servers
        self._lock = asyncio.Lock()
        self._local_data: _LocalData | None = None
        """None: to be found out from the files."""
        self._config: ResolverConfig | None = None
        """That unbound has, if all that was asked for could be done."""
        self._changing = directory / "changing"
        self._refused = "", ""
        """The settings that were checked last, and what was wrong with them."""

    async def apply(self, config: ResolverConfig, names: Mapping[str, tuple[str, ...]]) -> None:
        async with self._lock:
            local_data, self._local_data = self._local_data, None
            objections: tuple[str, ...] = ()
            if (
                local_data is not None
                and local_data.requested is not None
                and config == self._config
                and local_data.differing(names)
            ):
                # Only names are new. All the rest is looked after when nothing is.
                mistakes = await self._change(local_data, names)
            else:
                settings, objections = await self._settings(config)
                local_data = local_data or self._read_local_data(config.domain)
                fits = local_data is not None and settings == self._read("unbound.conf")
                process = await self._process()
                if local_data and fits and process and not _has_grown(process, local_data):
                    local_data.process = process
                    mistakes = await self._change(local_data, names)
                else:
                    local_data, mistakes = await self._begin(settings, names)
            local_data.requested = None if mistakes else names
            self._local_data = local_data
            self._config = None if objections else config
            if mistakes or objections:
                raise PartlyApplied("; ".join((*objections, *mistakes)))

    async def close(self) -> None:
        """Nothing is open; it goes on answering."""

    async def _begin(
        self, settings: str, names: Mapping[str, tuple[str, ...]]
    ) -> tuple[_LocalData, tuple[str, ...]]:
        """From nothing; and what is wrong with names that were left out."""
        local_data = _LocalData()
        mistakes = {name: unbound_plan.mistake(records) for name, records in names.items()}
        for name, records in names.items():
            if not mistakes[name]:
                local_data.put(name, records)
        self._mark_changing()
        self._write_pieces(local_data, range(PIECES))
        self._write("unbound.conf", settings)
        await self._restart()
        local_data.process = await self._wait_up()
        local_data.memory_bytes = _memory_bytes(local_data.process)
        self._write("memory", str(local_data.memory_bytes))
        self._changing.unlink()
        return local_data, _complaints(mistakes)

    async def _change(
        self, local_data: _LocalData, names: Mapping[str, tuple[str, ...]]
    ) -> tuple[str, ...]:
        """What differs; and what is wrong with names that stay as they are."""
        differing = local_data.differing(names)
        mistakes = {name: unbound_plan.mistake(names.get(name, ())) for name in differing}
        good = [name for name in differing if not mistakes[name]]
        if not good:
            return _complaints(mistakes)
        self._mark_changing()
        changes = (unbound_plan.change(local_data.of(name), names.get(name, ())) for name in good)
        for batch in unbound_plan.in_batches(changes, _LINES_MAX):
            await self._tell(batch)
        if await self._process() != local_data.process:
            raise DriverError("unbound was restarted while it was told of changes")
        for name in good:
            local_data.put(name, names.get(name, ()))
        self._write_pieces(local_data, {_piece(name) for name in good})
        self._changing.unlink()
        return _complaints(mistakes)

    async def _tell(self, change: unbound_plan.RecordChange) -> None:
        for command, lines in (
            ("view_local_datas copies", change.copy),
            ("local_datas_remove", change.take),
            ("local_datas", change.add),
            ("view_local_datas_remove copies", change.uncover),
        ):
            if lines:
                answer = await self._ask(command, lines)
                if f" {len(lines)} " not in answer:
                    raise DriverError(f"unbound refused to change names: {answer}")

    async def _settings(self, config: ResolverConfig) -> tuple[str, tuple[str, ...]]:
        """What unbound is to have, and what is wrong with what was asked for. Settings that it
        would not start with never take the place of those that it has."""
        refusals = [refusal for each in config.forwarders if (refusal := _ADDRESS.check(each))]
        given = tuple(each for each in config.forwarders if not _ADDRESS.check(each))
        pieces = [self._directory / _piece_name(number) for number in range(PIECES)]
        forwarders = unbound_settings.without_loops(
            given or _name_servers(self._resolv_conf),
            own=config.listen,
            of_resolved=_name_servers(self._resolved_servers),
        )
        settings = unbound_settings.text(config, forwarders, self._directory, pieces)
        objections = tuple(f"cluster.dns_forwarders: {refusal}" for refusal in refusals)
        current = self._read("unbound.conf")
        if settings == current or not (refusal := await self._refusal(settings)):
            return settings, objections
        if not current:
            raise DriverError(refusal)
        return current, (*objections, refusal)

    async def _refusal(self, settings: str) -> str:
        """Why unbound would not start with them; empty if it would."""
        if self._refused[0] != settings:
            # What it includes is written later.
            lines = settings.splitlines(keepends=True)
            self._write(
                "unbound.conf.new",
                "".join(line for line in lines if not line.startswith("include:")),
            )
            path = str(self._directory / "unbound.conf.new")
            code, _, complaint = await commands.run(("unbound-checkconf", path))
            said = _LOG_PREFIX.sub("", complaint)
            self._refused = settings, f"unbound refuses its new settings: {said}" if code else ""
        return self._refused[1]

    def _read_local_data(self, domain: str) -> _LocalData | None:
        """What the files say, if they say what unbound knows."""
        if self._changing.exists():
            return None
        local_data = _LocalData()
        memory = self._read("memory")
        local_data.memory_bytes = int(memory) if memory.isdecimal() else 0
        for number in range(PIECES):
            text = self._read(_piece_name(number))
            if not text:
                return None
            for service, records in _by_service(text, domain).items():
                local_data.put(service, records)
        return local_data

    def _write_pieces(self, local_data: _LocalData, numbers: Iterable[int]) -> None:
        for number in numbers:
            piece = sorted(local_data.pieces[number].items())
            lines = (f"local-data: '{record}'\n" for _, records in piece for record in records)
            self._write(_piece_name(number), "server:\n" + "".join(lines))

    def _mark_changing(self) -> None:
        try:
            self._changing.touch()
        except OSError as error:
            raise DriverError(f"{self._changing} cannot be made: {error.strerror}") from error

    def _write(self, name: str, text: str) -> None:
        """What was there stays whole until the new is."""
        path = self._directory / name
        try:
            files.write_whole(path, text.encode(), mode=0o644, durable=False)
        except OSError as error:
            raise DriverError(f"{path} cannot be written: {error.strerror}") from error

    def _read(self, name: str) -> str:
        try:
            return (self._directory / name).read_text(errors="replace")
        except FileNotFoundError:
            return ""

    async def _process(self) -> int | None:
        """The id of unbound's process; None if it does not answer."""
        try:
            found = re.search(r"\(pid (\d+)\) is running", await self._ask("status"))
        except DriverError:
            return None
        return None if found is None else int(found[1])

    async def _wait_up(self) -> int:
        """The id of its process."""
        try:
            async with asyncio.timeout(_ANSWER_SECONDS):
                while (process := await self._process()) is None:  # noqa: ASYNC110 - nothing tells
                    await asyncio.sleep(_PAUSE)
        except TimeoutError:
            raise DriverError(f"unbound does not answer; see journalctl -u {UNIT}") from None
        return process

    async def _ask(self, command: str, lines: Iterable[str] = ()) -> str:
        """The last line of the answer on the control socket."""
        data = "".join(f"{line}\n" for line in (f"UBCT1 {command}", *lines))
        if lines:
            data += _END
        try:
            async with asyncio.timeout(_ANSWER_SECONDS):
                reader, writer = await asyncio.open_unix_connection(
                    self._directory / "control.sock"
                )
                try:
                    # Were it written in two, and this process killed between them, see above.
                    writer.get_extra_info("socket").setsockopt(
                        socket.SOL_SOCKET, socket.SO_SNDBUF, _COMMAND_BYTES_MAX
                    )
                    writer.write(data.encode())
                    await writer.drain()
                    answer = await reader.read()
                finally:
                    writer.close()
        except (OSError, TimeoutError) as error:
            raise DriverError(f"unbound does not answer: {error}") from error
        return answer.decode(errors="replace").strip().rpartition("\n")[2]


def _name_servers(resolv_conf: Path) -> tuple[str, ...]:
    try:
        return unbound_settings.name_servers(resolv_conf.read_text(errors="replace"))
    except OSError:
        return ()


def _piece(service: str) -> int:
    return zlib.crc32(service.encode()) % PIECES


def _piece_name(number: int) -> str:
    return f"names-{number:02}.conf"


def _by_service(text: str, domain: str) -> dict[str, tuple[str, ...]]:
    """Of a piece: the label before the domain is the service's. That of a stack has an underscore,
    and a service has the one before it there."""
    found: dict[str, list[str]] = {}
    for line in text.splitlines():
        kind, _, record = line.partition(" ")
        if kind == "local-data:":
            record = record.strip("'")
            name = record.partition(" ")[0].removesuffix(f".{domain}.")
            above, _, last = name.rpartition(".")
            service = f"{above.rpartition('.')[2]}.{last}" if last.startswith("_") else last
            found.setdefault(service, []).append(record)
    return {service: tuple(records) for service, records in found.items()}


def _complaints(mistakes: Mapping[str, str]) -> tuple[str, ...]:
    return tuple(
        f"names of service {service} are not answered as they should be: {mistake}"
        for service, mistake in mistakes.items()
        if mistake
    )


def _has_grown(process: int, local_data: _LocalData) -> bool:
    """Names that came are a reason too: once, as it is measured again when it has started."""
    return _memory_bytes(process) > 2 * local_data.memory_bytes + MEMORY_BYTES_GROWN_MAX


def _memory_bytes(process: int) -> int:
    try:
        pages = int(Path(f"/proc/{process}/statm").read_text().split()[1])
    except (FileNotFoundError, ProcessLookupError):
        return 0
    return pages * os.sysconf("SC_PAGE_SIZE")


async def _restart_unit() -> None:
    code, _, complaint = await commands.run(("systemctl", "restart", UNIT))
    if code:
        raise DriverError(f"{UNIT} cannot be started: {complaint}")


_END = "\x04\n"
