"""Docker's API, which is only read: a Swarm is asked through one of its managers."""

import http.client
import json
import socket
import ssl
import subprocess
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from types import TracebackType
from typing import Any
from urllib.parse import quote

from warren import tls
from warren.model.errors import DriverError, FailedPrecondition, Unavailable
from warren.swarm import clusters
from warren.swarm.addresses import Address, Certificates

_PATIENCE = 30.0
_MEASURING = 300.0
"""Docker walks over all files to tell the sizes of volumes."""
_FAREWELL = 5.0
"""Seconds that ssh may take to end."""
_PATHS = {
    "services": "/services",
    "nodes": "/nodes",
    "tasks": "/tasks",
    "configs": "/configs",
    "secrets": "/secrets",
    "networks": "/networks",
}
"""Without a version, so that Docker answers in its own."""


class Engine:
    """One Docker daemon, on one connection."""

    def __init__(self, address: Address, *, patience: float = _PATIENCE) -> None:
        self._address = address
        self._patience = patience
        self._connection = _Connection(address, patience)

    def __enter__(self) -> "Engine":
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._connection.end()

    def read(self, tell: Callable[[str], None]) -> dict[str, object]:
        """Every section of `clusters.parse`; `tell` hears what is asked for."""
        found: dict[str, Any] = {}
        for section, path in _PATHS.items():
            tell(section)
            found[section] = self._get(path)
        known = clusters.checked(found)
        found["networks"] = [*(found["networks"] or ()), *self._unlisted_networks(known)]
        tell("volumes")
        found["volumes"] = self._volumes()
        tell("images")
        names = {clusters.container_of(each).get("Image") for each in known["services"]}
        found["images"] = list(self._inspect("/images/{}/json", names))
        return found

    def _unlisted_networks(self, known: clusters.Sections) -> Iterator[Any]:
        """Services use the Swarm's own `host` and `bridge` networks, which the list omits."""
        used = {
            each.get("Target")
            for service in known["services"]
            for each in clusters.networks_of(service)
        }
        return self._inspect("/networks/{}", used - {each["Id"] for each in known["networks"]})

    def _inspect(self, path: str, names: Iterable[str | None]) -> Iterator[Any]:
        """Yields the objects that this daemon has. The plan reports those that are missing."""
        for name in sorted(filter(None, names)):
            with suppress(FailedPrecondition):
                yield self._get(path.format(quote(name, safe="/:@")))

    def _volumes(self) -> object:
        """With their sizes, if Docker tells them in time."""
        try:
            self._connection.wait_up_to(_MEASURING)
            if measured := _measured(self._get("/system/df?type=volume&verbose=1")):
                return measured
        except (Unavailable, FailedPrecondition):
            self._connection.end()
        self._connection.wait_up_to(self._patience)
        return self._get("/volumes").get("Volumes")

    def _get(self, path: str) -> Any:
        try:
            self._connection.request("GET", path)
            response = self._connection.getresponse()
            answer = response.read()
        except TimeoutError:
            message = f"Docker at {self._address} does not answer {path.partition('?')[0]}"
            raise Unavailable(message) from None
        except (OSError, http.client.HTTPException) as error:
            raise Unavailable(self._unreached(error)) from None
        try:
            found = json.loads(answer)
        except ValueError:
            message = f"what answers at {self._address} is not Docker: it sent no JSON"
            raise DriverError(message) from None
        if response.status >= http.client.BAD_REQUEST:
            said = found.get("message") if isinstance(found, dict) else ""
            raise FailedPrecondition(f"Docker at {self._address}: {said or response.reason}")
        return found

    def _unreached(self, error: Exception) -> str:
        said = self._connection.end() or getattr(error, "strerror", "") or str(error)
        hint = "name another with --socket or DOCKER_HOST, or read saved files with --from"
        return f"cannot reach Docker at {self._address}: {said}: {hint}"


class _Connection(http.client.HTTPConnection):
    """By whichever way the address says."""

    def __init__(self, address: Address, patience: float) -> None:
        super().__init__(address.host or "docker", address.port, timeout=patience)
        self._address = address
        self._process: subprocess.Popen[bytes] | None = None

    def connect(self) -> None:
        match self._address.scheme:
            case "unix":
                self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
                self.sock.settimeout(self.timeout)
                self.sock.connect(self._address.path)
            case "ssh":
                self.sock = self._through_ssh()
                self.sock.settimeout(self.timeout)
            case _:
                super().connect()
                if self._address.certificates is not None:
                    context = _tls(self._address.certificates)
                    self.sock = tls.wrap_connected(context, self.sock, server_hostname=self.host)

    def _through_ssh(self) -> socket.socket:
        """As Docker's command does it: the other host's connects its own input and output to the
        socket there."""
        command = ["ssh", "-T", "-o", "ConnectTimeout=30"]
        command += ["-p", str(self._address.port)] if self._address.port else []
        command += ["-l", self._address.user] if self._address.user else []
        command += ["--", self._address.host, "docker", "system", "dial-stdio"]
        ours, theirs = socket.socketpair()
        with theirs:
            self._process = subprocess.Popen(
                command, stdin=theirs.fileno(), stdout=theirs.fileno(), stderr=subprocess.PIPE
            )
        return ours

    def wait_up_to(self, seconds: float) -> None:
        """From now on, for each answer."""
        self.timeout = seconds
        if self.sock is not None:
            self.sock.settimeout(seconds)

    def end(self) -> str:
        """Close it; the last line that a failed ssh wrote."""
        self.close()
        process, self._process = self._process, None
        if process is None:
            return ""
        try:
            said = process.communicate(timeout=_FAREWELL)[1]
        except subprocess.TimeoutExpired:
            process.kill()
            said = process.communicate()[1]
        lines = said.decode(errors="replace").splitlines()
        return next((line.strip() for line in reversed(lines) if line.strip()), "")


def _tls(certificates: Certificates) -> ssl.SSLContext:
    context = tls.client_context(system_cas=certificates.authority is None)
    if certificates.authority is not None:
        context.load_verify_locations(certificates.authority)
    if not certificates.verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    if certificates.certificate is not None:
        context.load_cert_chain(certificates.certificate, certificates.key)
    return context


def _measured(answer: Any) -> list[Any]:
    """The volumes with sizes: releases of Docker have them under different names."""
    for found in answer.values():
        items = found.get("Items") if isinstance(found, dict) else found
        if isinstance(items, list) and items and "UsageData" in items[0]:
            return items
    return []
