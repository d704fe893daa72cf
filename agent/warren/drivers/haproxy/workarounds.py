"""Renders the settings that avoid three defects of HAProxy.

Before version 3.1, HAProxy stops reading a whole HTTP/2 connection while one stream's buffer is
full. Each stream therefore gets a connection of its own to the server, which is reused once it is
idle. See decision 94.

Version 2.6 reuses a connection after its server slot has got another address, so requests would
keep reaching a removed task. It does compare server names, even without TLS.

A worker that a reload has replaced can crash while it frees its memory at exit. Version 3.0 frees
the servers that Lua refers to after their certificates, so it skips that step. Version 2.6 cannot
skip it. Its first thread reads its freed list of poller updates, unless that list was empty.
"""

import zlib
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from importlib import resources

from warren.drivers.haproxy.syntax import quote, section

BIND_THREADS = 'thread "$THREADS"'
"""The option for each `bind` line of a configuration that uses `threads`."""
_THREADS_MAX = 64
_SCRIPT = "streams.lua"
_TABLE = "streams"


@cache
def files(configuration: str) -> Mapping[str, str]:
    """Returns the scripts by file name, given the name of the configuration file."""
    return {
        f"{configuration}.{_SCRIPT}": resources.files(__package__).joinpath(_SCRIPT).read_text()
    }


def sections(*, per_thread: bool) -> str:
    """Returns the global settings, and the stick table that has an entry for each open stream.

    `per_thread` must match the other scripts, because one request cannot use both kinds.
    """
    load = "lua-load-per-thread" if per_thread else "lua-load"
    settings = ("tune.h2.be.max-concurrent-streams 1", "quick-exit")
    lines = _by_version(settings, old=(f'{load} "${{.FILE}}.{_SCRIPT}"',))
    table = "stick-table type integer size 1m expire 100ms store conn_cur"
    return section("global", lines) + section(f"backend {_TABLE}", (table,))


def threads(count: int) -> Iterator[str]:
    """Returns the global lines for this many threads. With 2.6, an idle one comes first."""
    last = min(count + 1, _THREADS_MAX)
    return _by_version(
        (f"nbthread {count}", "setenv THREADS all"),
        old=(f"nbthread {last}", f"setenv THREADS 2-{last}"),
    )


def http2_backend(server_name: str = "") -> Iterator[str]:
    """Returns the lines that precede the servers of a backend that may use HTTP/2.

    `server_name` is the expression for the TLS server name, if the servers need one.
    """
    lanes = (
        *([f"http-request set-var(txn.server_name) {quote(server_name)}"] if server_name else ()),
        "http-request set-var(txn.stream) rand(2147483647)",
        f"http-request track-sc2 var(txn.stream) table {_TABLE}",
        "default-server sni lua.free_lane",
    )
    return _by_version(
        [f"default-server sni {quote(server_name)}"] if server_name else (), old=lanes
    )


def http1_backend(name: str) -> Iterator[str]:
    """Returns the lines that precede the servers of a backend that uses plaintext HTTP/1."""
    return _by_version((), old=(f"default-server sni var({_generation(name)})",))


def retire_connections(backend: str) -> str:
    """Returns the command after which no open connection of an `http1_backend` is reused."""
    variable = _generation(backend)
    return f"experimental-mode on; set var {variable} var({variable},0),add(1)"


def _generation(backend: str) -> str:
    return f"proc.generation_{zlib.crc32(backend.encode()):08x}"


def _by_version(new: Iterable[str], *, old: Iterable[str]) -> Iterator[str]:
    yield from (".if version_atleast(2.8)", *new, ".else", *old, ".endif")
