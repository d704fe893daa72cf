"""Implements `TaskNetwork`: writes the container runtime's CNI configuration.

It uses `ptp` and `host-local`, so that every packet between tasks is routed, even on the same host.
With `bridge`, replies between local tasks would bypass NAT. `ipMasq` is off, because `balancer/`
handles masquerading.

host-local stores its leases under /run: a reboot stops every task, and leases that survived it
would exhaust the subnet.

The runtime uses the configuration file that sorts first by name, no matter which program wrote it.
The `containerd` role therefore configures a dedicated directory. The file is written to the
directory that the runtime reports, because the runtime's configuration may be older than this
agent. Another file that takes precedence is an error, because a task in another network cannot
reach the cluster.
"""

import json
from collections.abc import Awaitable, Callable
from pathlib import Path

from warren.model.errors import DriverError, RuntimeUnavailable

FILE_NAME = "10-warren.conflist"
SHARED_DIR = Path("/etc/cni/net.d")
"""The default CNI directory, which other programs use too."""
_CONFIGURATIONS = (".conf", ".conflist", ".json")
_LEASES = Path("/run/cni/networks")
_IP_FORWARD = Path("/proc/sys/net/ipv4/ip_forward")


class CniNetwork:
    """Writes the CNI configuration. The runtime watches the directory and reloads it."""

    def __init__(
        self,
        config_dir: Path,
        *,
        runtime_dir: Callable[[], Awaitable[Path | None]] | None = None,
        shared_dir: Path = SHARED_DIR,
        leases_dir: Path = _LEASES,
        ip_forward: Path = _IP_FORWARD,
    ) -> None:
        """Writes to the directory that `runtime_dir` returns, or else to `config_dir`."""
        self._config_dir = config_dir
        self._get_runtime_dir = runtime_dir
        self._shared_dir = shared_dir
        self._leases_dir = leases_dir
        self._ip_forward = ip_forward

    async def configure(self, subnet: str, mtu: int) -> None:
        desired = _conflist(subnet, mtu, self._leases_dir)
        runtime_dir = await self._runtime_dir()
        path = (runtime_dir or self._config_dir) / FILE_NAME
        try:
            if not path.exists() or path.read_text() != desired:
                _write(path, desired)
            if runtime_dir not in (None, self._shared_dir):
                # Earlier versions wrote the file here, where another runtime would use it.
                (self._shared_dir / FILE_NAME).unlink(missing_ok=True)
            if self._ip_forward.read_text().strip() != "1":
                self._ip_forward.write_text("1\n")
        except OSError as error:
            raise DriverError(
                f"cannot configure the task network: {error.strerror} ({error.filename})"
            ) from error
        first = _first(path.parent)
        if first != path:
            raise DriverError(
                f"the container runtime would attach tasks to the network in {first}, which takes "
                "precedence over Warren's: run site.yml to give Warren a dedicated CNI directory"
            )

    async def _runtime_dir(self) -> Path | None:
        """Returns the runtime's CNI directory, or None if it reports none or is unavailable."""
        if self._get_runtime_dir is None:
            return None
        try:
            return await self._get_runtime_dir()
        except RuntimeUnavailable:
            return None


def _first(directory: Path) -> Path:
    """Returns the configuration file that the runtime will use."""
    return min(path for path in directory.iterdir() if path.suffix in _CONFIGURATIONS)


def _conflist(subnet: str, mtu: int, leases_dir: Path) -> str:
    plugin = {
        "type": "ptp",
        "ipMasq": False,
        "mtu": mtu,
        "ipam": {
            "type": "host-local",
            "ranges": [[{"subnet": subnet}]],
            "routes": [{"dst": "0.0.0.0/0"}],
            "dataDir": str(leases_dir),
        },
    }
    network = {"cniVersion": "0.4.0", "name": "warren", "plugins": [plugin]}
    return json.dumps(network, indent=2) + "\n"


def _write(path: Path, text: str) -> None:
    """Writes the file atomically, so that the runtime never reads a partial file."""
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.new")
    temporary.write_text(text)
    temporary.chmod(0o644)
    temporary.replace(path)
