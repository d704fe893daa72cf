"""Finds the ports that Warren's components use on this host, apart from the cluster's settings.

They come from the components' configuration and not from their sockets, so that a port stays
reserved while its component is stopped. etcd is installed and removed without a restart of the
worker, so its files are watched.
"""

import logging
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from urllib.parse import urlsplit

from warren.config import Config
from warren.drivers.host import polling
from warren.model.errors import WarrenError
from warren.model.reserved_ports import ETCD, METRICS_PORT, ReservedPort
from warren.store.etcd import settings
from warren.worker.notify import LatestValue

log = logging.getLogger(__name__)

INTERVAL_SECONDS = 2.0
ETCD_UNIT = Path("/etc/systemd/system/warren-etcd.service")
"""The unit of a member of Warren's etcd. The `etcd` role writes it before the first start."""
_LISTEN_URLS = re.compile(r"--listen-[a-z-]+-urls[= ](\S+)")
_PORT = re.compile(r":(\d+)(?=/?(?:[,']|$))")


class HostPortMonitor:
    """Follows the host's reserved ports, and calls `on_change` when they have changed."""

    def __init__(
        self, config: Config, on_change: Callable[[], None], etcd_unit: Path = ETCD_UNIT
    ) -> None:
        self._config = config
        self._on_change = on_change
        self._etcd_unit = etcd_unit
        self._error = ""
        self._member: tuple[ReservedPort, ...] = ()
        self._endpoints: tuple[ReservedPort, ...] = ()
        self.ports = self._read()
        self.updates = LatestValue[tuple[ReservedPort, ...]]()
        """The changes of `ports`, whose current value is sent in Hello."""

    async def run(self) -> None:
        """Reads the ports after each change of their files, until canceled."""
        with polling.FileWatch() as watch:
            while True:
                watch.add(self._etcd_unit, self._config.etcd_settings)
                self.poll()
                await watch.wait(INTERVAL_SECONDS)

    def poll(self) -> None:
        """Reads the ports again."""
        if (found := self._read()) != self.ports:
            self.ports = found
            self.updates.put(found)
            self._on_change()

    def _read(self) -> tuple[ReservedPort, ...]:
        """Returns the ports. A file that exists but cannot be read keeps its last ones."""
        try:
            self._member = tuple(_of_etcd_member(self._etcd_unit))
            self._endpoints = tuple(_of_etcd_endpoints(self._config.etcd_settings))
        except (OSError, WarrenError) as error:
            if str(error) != self._error:
                log.warning("cannot read the ports of etcd: %s", error)
            self._error = str(error)
        return tuple(dict.fromkeys((*_of_metrics(self._config), *self._member, *self._endpoints)))


def _of_metrics(config: Config) -> Iterator[ReservedPort]:
    for address in (config.metrics_address, config.worker_metrics_address):
        port = int(address.partition(":")[2] or 0)
        if port not in (0, METRICS_PORT):
            yield ReservedPort(port=port, component="metrics server")


def _of_etcd_member(unit: Path) -> Iterator[ReservedPort]:
    """Yields the client and peer ports, and those of `warren_etcd_extra_arguments`."""
    text = unit.read_text(errors="replace") if unit.exists() else ""
    for urls in _LISTEN_URLS.findall(text):
        yield from (ReservedPort(port=int(port), component=ETCD) for port in _PORT.findall(urls))


def _of_etcd_endpoints(path: Path) -> Iterator[ReservedPort]:
    """Yields the ports that a manager connects to, also in an etcd that Warren did not install."""
    for url in map(urlsplit, settings.load(path).endpoints if path.exists() else ()):
        if url.hostname and url.port:
            yield ReservedPort(port=url.port, component=ETCD, address=url.hostname)
