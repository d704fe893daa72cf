"""Finds the TCP ports of the host's SSH server.

The configuration tells the ports of a server that is stopped, or that systemd starts on demand. The
sockets tell those of one that has not been reloaded, or that got its port on the command line.
"""

import contextlib
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from warren.drivers.balancer import listeners

_SERVER = re.compile(r"(sshd|dropbear) \(pid (\d+)\)")
_UNIT_DIRECTORIES = ("usr/lib/systemd/system", "run/systemd/generator", "etc/systemd/system")
_PORT = re.compile(r"^\s*(?:port[\s=]+|listenaddress[\s=]+(?:\[.*\]|[^\s:]+):)(\d+)", re.I | re.M)
_INCLUDE = re.compile(r"^\s*include[\s=]+([^#\n]+)", re.I | re.M)
_INCLUDE_DEPTH_MAX = 4


class SshPorts:
    """Reads the ports, and looks for the owner of a socket only when the socket is new."""

    def __init__(self, root: Path = Path("/"), proc: Path = Path("/proc")) -> None:
        self._root = root
        self._proc = proc
        self._owners: Mapping[str, str] = {}

    def read(self) -> frozenset[int]:
        """Returns the ports. This blocks, so call it in a thread."""
        found = (*self._configured(), *self._of_socket_unit(), *self._listening())
        return frozenset(port for port in found if 0 < port < 65536)

    def _configured(self) -> list[int]:
        text = self._with_includes(self._root / "etc/ssh/sshd_config", _INCLUDE_DEPTH_MAX)
        return [int(port) for port in _PORT.findall(text)] or ([22] if text else [])

    def _with_includes(self, path: Path, depth: int) -> str:
        text = _read(path).replace('"', "")
        patterns = " ".join(_INCLUDE.findall(text)).split() if depth else ()
        paths = (p for each in patterns for p in self._root.glob(str(Path("/etc/ssh", each))[1:]))
        return "\n".join((text, *(self._with_includes(each, depth - 1) for each in paths))).strip()

    def _of_socket_unit(self) -> list[int]:
        ports: list[int] = []
        for link in self._root.glob("etc/systemd/system/sockets.target.wants/ssh*.socket"):
            units = [self._root / each / link.name for each in _UNIT_DIRECTORIES]
            drop_ins = (path for unit in units for path in Path(f"{unit}.d").glob("*.conf"))
            text = "\n".join(map(_read, (*units, *sorted(drop_ins, key=lambda path: path.name))))
            # An empty assignment discards the earlier ones.
            text = re.split(r"^ListenStream=\s*$", text, flags=re.M)[-1]
            ports += map(int, re.findall(r"^ListenStream=(?:\S*:)?(\d+)\s*$", text, re.M))
        return ports

    def _listening(self) -> Iterator[int]:
        ports = listeners.tcp_ports(self._proc)
        if not ports.keys() <= self._owners.keys():
            self._owners = listeners.owners(ports.keys(), self._proc)
        for inode, port in ports.items():
            # A task with host networking may run an SSH server for other tasks.
            if server := _SERVER.fullmatch(self._owners[inode]):
                groups = _read(self._proc / server[2] / "cgroup")
                if not re.search(r"/warren(\.slice)?/", groups):
                    yield port


def _read(path: Path) -> str:
    with contextlib.suppress(OSError):
        return path.read_text(errors="replace")
    return ""
