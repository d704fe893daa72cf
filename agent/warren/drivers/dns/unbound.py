"""Implements `Resolver`: serves service records as local data in this host's unbound.

unbound runs in its own systemd unit (roles/dns) from the files written here, so it keeps answering
when the agent and all managers are down, even after a reboot. Changes are sent over its control
socket, using the commands from `unbound_plan.py`, and are then written to the files. The records
are sharded across many files, so a change rewrites only a small one. The files are not synced: the
worker starts at boot too, and repairs whatever a power failure lost.

While the file `changing` exists, unbound's records may differ from the files. If the driver finds
that file, or finds that the settings differ, it rewrites all files and restarts unbound. That
causes a brief outage, but never a wrong answer. Memory growth also triggers an occasional restart,
because unbound frees local data only on exit (about 2 KB per change of three addresses).

`reload` is avoided, because it can stop unbound (NLnetLabs/unbound #1230). In Debian 12's version,
a zone added by command corrupts the zone that contains it (#868), so only zones outside all others
are added. That version also reads forever if a command ends without its terminator, so each command
is written in a single system call.

By default, the files are in unbound's own directory, because Debian's AppArmor profile allows no
other.
"""

import asyncio
import os
import re
import socket
import zlib
from collections.abc import Awaitable, Callable, Iterable, Mapping
from pathlib import Path

from warren import files
from warren.config import DNS_DIR
from warren.drivers.dns import unbound_plan, unbound_settings
from warren.drivers.dns.protocols import ResolverConfig
from warren.drivers.host import commands, fallbacks
from warren.model.constraints import NameServer
from warren.model.errors import DriverError, PartlyApplied
from warren.state import maps

UNIT = "warren-dns.service"
SHARDS = 64
MEMORY_GROWTH_BYTES_MAX = 64 << 20
"""The growth beyond twice its startup memory at which unbound is restarted. It starts with 50 MB
for 10,000 services of three tasks each.
"""
_LINES_MAX = 500
_COMMAND_BYTES_MAX = 4 << 20
_RESPONSE_TIMEOUT = 30.0
"""The time after which unbound counts as hung, and is restarted. It is long because a restart
interrupts DNS, and on an overloaded host also adds to the load. A dead unbound is detected at once.
"""
_POLL_INTERVAL = 0.02
_ADDRESS = NameServer()
_LOG_PREFIX = re.compile(r"^\[\d+\] unbound-checkconf\[[\d:]+\] ")


class _LocalData:
    """The service records that unbound has, split into one shard per file."""

    def __init__(self) -> None:
        self.shards: tuple[dict[str, tuple[str, ...]], ...] = tuple({} for _ in range(SHARDS))
        self.requested: Mapping[str, tuple[str, ...]] | None = None
        """The records from the last call, or None if any of them were rejected."""
        self.memory_bytes = 0
        """The memory that unbound used right after it started."""
        self.process = 0
        """The PID of the unbound process that has these records."""

    def get(self, service: str) -> tuple[str, ...]:
        return self.shards[_shard(service)].get(service, ())

    def put(self, service: str, records: tuple[str, ...]) -> None:
        if records:
            self.shards[_shard(service)][service] = records
        else:
            self.shards[_shard(service)].pop(service, None)

    def changed_services(self, names: Mapping[str, tuple[str, ...]]) -> list[str]:
        """Returns the services whose desired records differ from unbound's."""
        if self.requested is None:
            candidates: Iterable[str] = {*names, *(name for shard in self.shards for name in shard)}
        else:
            candidates = maps.changed_keys(self.requested, names)
        return sorted(name for name in candidates if names.get(name, ()) != self.get(name))


class Unbound:
    """Sends record changes to unbound, and stores them on disk."""

    def __init__(
        self,
        directory: Path = DNS_DIR,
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
        """The records that unbound has, or None if they must be read from the files."""
        self._config: ResolverConfig | None = None
        """The config that unbound has, or None if it was not fully applied."""
        self._shards = [directory / _shard_name(number) for number in range(SHARDS)]
        self._changing = directory / "changing"
        self._last_validation = "", ""
        """The settings that were last validated, and their error, if any."""

    async def apply(self, config: ResolverConfig, names: Mapping[str, tuple[str, ...]]) -> None:
        async with self._lock:
            local_data, self._local_data = self._local_data, None
            config_errors: tuple[str, ...] = ()
            if (
                local_data is not None
                and local_data.requested is not None
                and config == self._config
                and local_data.changed_services(names)
            ):
                # Only records have changed. Everything else is checked on calls without changes.
                record_errors = await self._change(local_data, names)
            else:
                settings, config_errors = await self._settings(config)
                local_data = local_data or self._read_local_data(config.domain)
                matches = local_data is not None and settings == self._read("unbound.conf")
                process = await self._pid()
                if local_data and matches and process and not _has_grown(process, local_data):
                    local_data.process = process
                    record_errors = await self._change(local_data, names)
                else:
                    local_data, record_errors = await self._rebuild(settings, names)
            local_data.requested = None if record_errors else names
            self._local_data = local_data
            self._config = None if config_errors else config
            if record_errors or config_errors:
                raise PartlyApplied("; ".join((*config_errors, *record_errors)))

    async def close(self) -> None:
        """Does nothing. No connection is open, and unbound keeps running."""

    async def _rebuild(
        self, settings: str, names: Mapping[str, tuple[str, ...]]
    ) -> tuple[_LocalData, tuple[str, ...]]:
        """Rewrites all files and restarts unbound. Also returns the errors of skipped services."""
        local_data = _LocalData()
        record_errors = {
            name: unbound_plan.validation_error(records) for name, records in names.items()
        }
        for name, records in names.items():
            if not record_errors[name]:
                local_data.put(name, records)
        self._mark_changing()
        self._write_shards(local_data, range(SHARDS))
        self._write("unbound.conf", settings)
        await self._restart()
        local_data.process = await self._wait_ready()
        local_data.memory_bytes = _memory_bytes(local_data.process)
        self._write("memory", str(local_data.memory_bytes))
        self._changing.unlink()
        return local_data, _error_messages(record_errors)

    async def _change(
        self, local_data: _LocalData, names: Mapping[str, tuple[str, ...]]
    ) -> tuple[str, ...]:
        """Applies the differences. Returns the errors of services that keep their old records."""
        changed = local_data.changed_services(names)
        record_errors = {
            name: unbound_plan.validation_error(names.get(name, ())) for name in changed
        }
        valid = [name for name in changed if not record_errors[name]]
        if not valid:
            return _error_messages(record_errors)
        self._mark_changing()
        changes = (unbound_plan.change(local_data.get(name), names.get(name, ())) for name in valid)
        for batch in unbound_plan.in_batches(changes, _LINES_MAX):
            await self._send_update(batch)
        if await self._pid() != local_data.process:
            raise DriverError("unbound restarted or stopped responding during a record update")
        for name in valid:
            local_data.put(name, names.get(name, ()))
        self._write_shards(local_data, {_shard(name) for name in valid})
        self._changing.unlink()
        return _error_messages(record_errors)

    async def _send_update(self, change: unbound_plan.RecordChange) -> None:
        for command, lines in (
            ("view_local_datas copies", change.copy),
            ("local_datas_remove", change.remove),
            ("local_datas", change.add),
            ("view_local_datas_remove copies", change.unmask),
            ("local_zones", change.add_zones),
            ("local_zones_remove", change.remove_zones),
        ):
            if lines:
                response = await self._control(command, lines)
                if f" {len(lines)} " not in response:
                    raise DriverError(f"unbound rejected a record update: {response}")

    async def _settings(self, config: ResolverConfig) -> tuple[str, tuple[str, ...]]:
        """Returns the settings to use, and the errors in the requested config.

        Settings that unbound cannot start with never replace its current ones.
        """
        invalid = [reason for each in config.forwarders if (reason := _ADDRESS.check(each))]
        given = tuple(each for each in config.forwarders if not _ADDRESS.check(each))
        forwarders = unbound_settings.without_loops(
            given or _read_dns_servers(self._resolv_conf),
            own=config.listen,
            resolved_upstreams=_read_dns_servers(self._resolved_servers),
        )
        settings = unbound_settings.render(config, forwarders, self._directory, self._shards)
        config_errors = tuple(f"cluster.dns_forwarders: {reason}" for reason in invalid)
        current = self._read("unbound.conf")
        if settings == current or not (reason := await self._validate(settings)):
            return settings, config_errors
        if not current:
            raise DriverError(reason)
        return current, (*config_errors, reason)

    async def _validate(self, settings: str) -> str:
        """Returns the error that unbound-checkconf reports for the settings, or an empty string."""
        if self._last_validation[0] != settings:
            # The included files are written later.
            lines = settings.splitlines(keepends=True)
            self._write(
                "unbound.conf.new",
                "".join(line for line in lines if not line.startswith("include:")),
            )
            path = str(self._directory / "unbound.conf.new")
            code, _, stderr = await commands.run(("unbound-checkconf", path))
            message = _LOG_PREFIX.sub("", stderr)
            self._last_validation = (
                settings,
                f"unbound rejected the new settings: {message}" if code else "",
            )
        return self._last_validation[1]

    def _read_local_data(self, domain: str) -> _LocalData | None:
        """Reads the records from the files, or returns None if they may not match unbound's."""
        if self._changing.exists():
            return None
        local_data = _LocalData()
        memory = self._read("memory")
        local_data.memory_bytes = int(memory) if memory.isdecimal() else 0
        for number in range(SHARDS):
            text = self._read(_shard_name(number))
            if not text:
                return None
            for service, records in _by_service(text, domain).items():
                local_data.put(service, records)
        return local_data

    def _write_shards(self, local_data: _LocalData, numbers: Iterable[int]) -> None:
        for number in numbers:
            shard = sorted(local_data.shards[number].items())
            lines = (unbound_plan.file_line(record) for _, records in shard for record in records)
            self._write(_shard_name(number), "server:\n" + "".join(lines))

    def _mark_changing(self) -> None:
        try:
            self._changing.touch()
        except OSError as error:
            raise DriverError(f"cannot create {self._changing}: {error.strerror}") from error

    def _write(self, name: str, text: str) -> None:
        """Replaces a file atomically."""
        path = self._directory / name
        try:
            files.write_atomic(path, text.encode(), mode=0o644, durable=False)
        except OSError as error:
            raise DriverError(f"cannot write {path}: {error.strerror}") from error

    def _read(self, name: str) -> str:
        try:
            return (self._directory / name).read_text(errors="replace")
        except FileNotFoundError:
            return ""

    async def _pid(self) -> int | None:
        """Returns unbound's PID, or None if it does not respond."""
        try:
            found = re.search(r"\(pid (\d+)\) is running", await self._control("status"))
        except DriverError:
            return None
        return None if found is None else int(found[1])

    async def _wait_ready(self) -> int:
        """Waits until unbound responds, and returns its PID."""
        try:
            async with asyncio.timeout(_RESPONSE_TIMEOUT):
                while (process := await self._pid()) is None:  # noqa: ASYNC110 - no event
                    await asyncio.sleep(_POLL_INTERVAL)
        except TimeoutError:
            raise DriverError(f"unbound is not responding; see journalctl -u {UNIT}") from None
        return process

    async def _control(self, command: str, lines: Iterable[str] = ()) -> str:
        """Sends a command to the control socket and returns the last line of the response."""
        data = "".join(f"{line}\n" for line in (f"UBCT1 {command}", *lines))
        if lines:
            data += _END
        try:
            async with asyncio.timeout(_RESPONSE_TIMEOUT):
                reader, writer = await asyncio.open_unix_connection(
                    self._directory / "control.sock"
                )
                try:
                    # A partial write would hang unbound if this process were killed midway.
                    writer.get_extra_info("socket").setsockopt(
                        socket.SOL_SOCKET, socket.SO_SNDBUF, _COMMAND_BYTES_MAX
                    )
                    writer.write(data.encode())
                    await writer.drain()
                    response = await reader.read()
                finally:
                    writer.close()
        except TimeoutError:
            raise DriverError(f"unbound did not respond within {_RESPONSE_TIMEOUT:g} s") from None
        except OSError as error:
            raise DriverError(f"unbound is not responding: {error}") from error
        return response.decode(errors="replace").strip().rpartition("\n")[2]


def _read_dns_servers(resolv_conf: Path) -> tuple[str, ...]:
    with fallbacks.on_os_error(f"the DNS servers in {resolv_conf} are not used"):
        return unbound_settings.dns_servers(resolv_conf.read_text(errors="replace"))
    return ()


def _shard(service: str) -> int:
    return zlib.crc32(service.encode()) % SHARDS


def _shard_name(number: int) -> str:
    return f"names-{number:02}.conf"


def _by_service(text: str, domain: str) -> dict[str, tuple[str, ...]]:
    """Groups the records of one shard file by service.

    The label before the domain identifies the service. If it starts with an underscore, it is a
    stack's label, and the preceding label is included too. A reverse name or a zone is a group of
    its own.
    """
    found: dict[str, list[str]] = {}
    for line in text.splitlines():
        kind, _, record = line.partition(" ")
        if kind == "local-data:":
            record = record.strip("'")
            name = record.partition(" ")[0].removesuffix(f".{domain}.")
            above, _, last = name.rpartition(".")
            service = f"{above.rpartition('.')[2]}.{last}" if last.startswith("_") else last
            key = name if name.endswith(".in-addr.arpa.") else service
            found.setdefault(key, []).append(record)
        elif kind == "local-zone:":
            name = record.removesuffix(" static").strip("'")
            found[name] = [name + unbound_plan.ZONE]
    return {service: tuple(records) for service, records in found.items()}


def _error_messages(record_errors: Mapping[str, str]) -> tuple[str, ...]:
    return tuple(
        f"cannot update the DNS records of service {service}: {reason}"
        for service, reason in record_errors.items()
        if reason
    )


def _has_grown(process: int, local_data: _LocalData) -> bool:
    """Returns True if unbound's memory has grown enough to require a restart.

    Added records can cause one too, but only once, because the baseline is measured at each start.
    """
    return _memory_bytes(process) > 2 * local_data.memory_bytes + MEMORY_GROWTH_BYTES_MAX


def _memory_bytes(process: int) -> int:
    try:
        pages = int(Path(f"/proc/{process}/statm").read_text().split()[1])
    except (FileNotFoundError, ProcessLookupError):
        return 0
    return pages * os.sysconf("SC_PAGE_SIZE")


async def _restart_unit() -> None:
    code, _, stderr = await commands.run(("systemctl", "restart", UNIT))
    if code:
        raise DriverError(f"cannot start {UNIT}: {stderr}")


_END = "\x04\n"
