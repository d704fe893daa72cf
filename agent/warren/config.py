"""Where the daemons keep things, and what the host's owner configured: /etc/warren/warren.toml.

The file is written by the `agent` role and read once at start. Everything has a default, so an
empty file is a valid configuration. Facts about this node's membership are not configuration: they
are in `bootstrap/node_files.py`.
"""

import logging
import re
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

from warren.model import capabilities, sysctls
from warren.model.errors import InvalidInput
from warren.model.security import APPARMOR_PROFILE, UNCONFINED, Allowances

_METRICS = re.compile(r"unix|off|mesh:([1-9][0-9]{0,4})")

_HOST_NAME = re.compile(r"[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?")

_CHOICES = {
    "mesh_driver": ("kernel", "userspace"),
    "log_format": ("text", "json"),
    "published_ipv6": ("auto", "always", "never"),
}
_COUNT_MIN = {"image_pulls_at_once": 1, "sandbox_reserve": 0}
_COUNT_MAX = 100

DEFAULT_PATH = Path("/etc/warren/warren.toml")
REGISTRY_CONFIG_DIR = Path("/etc/containerd/certs.d")


@dataclass(frozen=True, slots=True, kw_only=True)
class Config:
    """Every setting, flat. The TOML file has the same keys at its top level."""

    state_dir: Path = Path("/var/lib/warren")
    """node.json, pki/, mesh.key, raft/ (manager), worker/ (last assignment)."""
    run_dir: Path = Path("/run/warren")
    """warren.sock: the API for root on a manager."""
    log_dir: Path = Path("/var/log/warren/tasks")
    """One directory per task: `<task id>/<attempt>.log`, in CRI format, and its `hosts`."""
    audit_dir: Path = Path("/var/log/warren/audit")
    """Who has changed what in the cluster; on managers."""
    volumes_dir: Path = Path("/var/lib/warren-volumes")
    """Local volumes, one directory each. Apart from the rest: nothing but the removal of a volume
    deletes what is here."""
    mounts_dir: Path = Path("/run/warren-mounts")
    """Where the memory of tasks, and volumes of other hosts, are mounted."""
    bind_paths: tuple[str, ...] = ()
    """Paths of this host that tasks may mount, with all below; by default none."""
    allow_privileged: bool = False
    """Tasks may be privileged: they can do all that root of this host can."""
    allow_capabilities: tuple[str, ...] = ()
    """Those that tasks may have besides the usual ones; `ALL` for all."""
    allow_devices: tuple[str, ...] = ()
    """Devices of this host that tasks may use: paths, with all below."""
    allow_sysctls: tuple[str, ...] = ()
    """Those that tasks may set for themselves besides the safe ones."""
    allow_apparmor_profiles: tuple[str, ...] = ()
    """AppArmor profiles that tasks may use besides the default one; `unconfined` is one of them."""
    advertise_address: str = ""
    """Underlay address that other nodes reach this one by; required to create or join."""
    listen_address: str = "0.0.0.0"
    """Where managers listen for the API and for joining."""
    mesh_interface: str = "warren0"
    mesh_driver: str = "kernel"
    """`kernel` or `userspace` (wireguard-go, its own unit); the wireguard role probes for it."""
    runtime_endpoint: str = "unix:///run/containerd/containerd.sock"
    cni_config_dir: Path = Path("/etc/cni/net.d")
    """Where the task network is described, when the runtime does not say where it reads."""
    registry_config_dir: Path = REGISTRY_CONFIG_DIR
    """The runtime's mirrors and CAs of registries, for a runtime that does not report where they
    are. The default is what the role `containerd` of every release configures."""
    cgroup_parent: str = "/warren"
    dns: bool = True
    """The host has a name server for services, in the unit warren-dns.service."""
    published_ipv6: str = "auto"
    """Whether published ports answer IPv6 clients: `always`, `never`, or `auto`, which is unless a
    firewall of the host filters forwarded packets."""
    metrics_address: str = "unix"
    """Where a manager serves /metrics: `unix` (metrics.sock, root's), `mesh:PORT` (on its address
    inside the mesh, which only nodes reach), or `off`."""
    worker_metrics_address: str = "mesh:7446"
    """The same of the worker; with `unix` at worker-metrics.sock."""
    gateway_names: tuple[str, ...] = ()
    """Names of this host that browsers may use for its gateway, besides its addresses; the first is
    the one that `warren ui` opens."""
    gateway_certificate: str = ""
    """File with the certificate that the gateway shows, and its chain; empty: one of the
    cluster's CA."""
    gateway_key: str = ""
    """File with its key."""
    image_prune_begin: int = 85
    """How full the disk of images may get, in percent, before the agent removes those that nothing
    needs; 0: it removes none by itself."""
    image_prune_end: int = 80
    """How full it may stay then. Where that is no less than the beginning, it is five less."""
    image_pulls_at_once: int = 3
    """So many images come at a time; others wait for their turn."""
    sandbox_reserve: int = 4
    """So many sandboxes are kept ready for the next tasks."""
    log_level: str = "info"
    log_format: str = "text"
    """`text` for people, or `json`: an object on each line."""

    traces_endpoint: str = ""
    """Where managers deliver spans by OTLP, such as `http://collector:4318`; empty: nowhere."""

    @property
    def allows(self) -> Allowances:
        """What the host's owner lets tasks have that others do not."""
        implied = (UNCONFINED,) if self.allow_privileged else ()
        return Allowances(
            privileged=self.allow_privileged,
            capabilities=self.allow_capabilities,
            devices=self.allow_devices,
            sysctls=self.allow_sysctls,
            apparmor_profiles=tuple(dict.fromkeys((*self.allow_apparmor_profiles, *implied))),
        )

    @property
    def mesh_key_path(self) -> Path:
        """The private key of the mesh interface; made on the host, never sent anywhere."""
        return self.state_dir / "mesh.key"

    @property
    def socket_path(self) -> Path:
        """The root-only API socket on a manager."""
        return self.run_dir / "warren.sock"

    @property
    def metrics_socket_path(self) -> Path:
        """The root-only socket of /metrics on a manager."""
        return self.run_dir / "metrics.sock"

    def debug_socket_path(self, daemon: str) -> Path:
        """Where root looks into the `manager` or the `worker`."""
        return self.run_dir / f"{daemon}-debug.sock"

    @property
    def worker_metrics_socket_path(self) -> Path:
        """The root-only socket of a worker's /metrics."""
        return self.run_dir / "worker-metrics.sock"


def load(path: Path = DEFAULT_PATH) -> Config:
    """The configuration in `path`, defaults where it is silent. InvalidInput names file and key."""
    try:
        values = tomllib.loads(path.read_text())
    except FileNotFoundError:
        return Config()
    except tomllib.TOMLDecodeError as error:
        raise InvalidInput(str(error), path=str(path)) from error
    return Config(**{key: _convert(path, key, value) for key, value in values.items()})


def _convert(path: Path, key: str, value: object) -> Any:
    known = {f.name: f.type for f in fields(Config)}
    if key not in known:
        raise InvalidInput(f"unknown key, known are {', '.join(known)}", path=f"{path}: {key}")
    if known[key] is bool:
        if not isinstance(value, bool):
            raise InvalidInput("must be true or false", path=f"{path}: {key}")
        return value
    if key in _COUNT_MIN:
        return _count(path, key, value)
    if known[key] is int:
        return _percentage(path, key, value)
    if known[key] == tuple[str, ...]:
        return _texts(path, key, value)
    if not isinstance(value, str):
        raise InvalidInput("must be text", path=f"{path}: {key}")
    refusal = _refusal(key, value)
    if refusal:
        raise InvalidInput(refusal, path=f"{path}: {key}")
    return Path(value) if known[key] is Path else value


def _refusal(key: str, value: str) -> str:
    """What a text must be, if it is something else."""
    if value not in _CHOICES.get(key, (value,)):
        return f"must be {' or '.join(_CHOICES[key])}"
    if key in ("metrics_address", "worker_metrics_address"):
        found = _METRICS.fullmatch(value)
        if found is None or int(found[1] or 0) > 65535:
            return "must be unix, mesh:PORT or off"
    if key == "log_level" and value.upper() not in logging.getLevelNamesMapping():
        return "must be debug, info, warning or error"
    if key == "traces_endpoint" and not re.fullmatch(r"(https?://[^\s/]\S*)?", value):
        return "must be like http://collector:4318"
    return ""


def _percentage(path: Path, key: str, value: object) -> int:
    """`false` is what YAML makes of `off`."""
    if value is False:
        return 0
    if value is True or not isinstance(value, int) or not 0 <= value <= 100:
        raise InvalidInput("must be a percentage, from 0 to 100", path=f"{path}: {key}")
    return value


def _count(path: Path, key: str, value: object) -> int:
    least = _COUNT_MIN[key]
    if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= _COUNT_MAX:
        raise InvalidInput(f"must be a number from {least} to {_COUNT_MAX}", path=f"{path}: {key}")
    return value


def _texts(path: Path, key: str, value: object) -> tuple[str, ...]:
    what, refusal = _LISTS[key]
    if not isinstance(value, list) or not all(isinstance(each, str) for each in value):
        raise InvalidInput(f"must be a list of {what}", path=f"{path}: {key}")
    for text in filter(None, map(refusal, value)):
        raise InvalidInput(text, path=f"{path}: {key}")
    return tuple(value)


def _path_refusal(text: str) -> str | None:
    whole = text.startswith("/") and ".." not in text.split("/")
    return None if whole else f"{text!r} is no whole path"


def _device_refusal(text: str) -> str | None:
    below = text.startswith("/dev/") and text != "/dev/"
    return _path_refusal(text) if below else f"{text!r} is no path below /dev"


def _name_refusal(text: str) -> str | None:
    return None if _HOST_NAME.fullmatch(text) else f"{text!r} is no name of a host"


_LISTS: Mapping[str, tuple[str, Callable[[str], str | None]]] = {
    "bind_paths": ("paths", _path_refusal),
    "gateway_names": ("names", _name_refusal),
    "allow_capabilities": ("capabilities", capabilities.refusal),
    "allow_devices": ("paths", _device_refusal),
    "allow_sysctls": ("sysctls", sysctls.refusal),
    "allow_apparmor_profiles": ("profiles", APPARMOR_PROFILE.check),
}
"""What the elements of each list are, and why one of them is none."""
