"""Loads the daemons' paths and the host's settings from /etc/warren/warren.toml.

The `agent` role writes the file, and the daemons read it once at startup. Every setting has a
default, so an empty file is valid. The node's cluster membership is not configuration; see
`bootstrap/node_files.py`.
"""

import logging
import re
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields
from ipaddress import ip_network
from pathlib import Path
from typing import Any, get_origin

from warren.model import capabilities, devices, sysctls
from warren.model.constraints import Address
from warren.model.errors import InvalidInput
from warren.model.protection import (
    DEFAULT_NETWORKS,
    ProtectionMode,
    ProtectionPolicy,
    open_networks,
)
from warren.model.reserved_ports import METRICS_PORT
from warren.model.security import APPARMOR_PROFILE, UNCONFINED, Allowances

_METRICS = re.compile(r"unix|off|mesh:([1-9][0-9]{0,4})")

_HOST_NAME = re.compile(r"[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?")

_USER_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]{0,31}")

_CHOICES = {
    "mesh_driver": ("kernel", "userspace"),
    "mesh_keepalive_peers": ("all", "nat"),
    "log_format": ("text", "json"),
    "published_ipv6": ("auto", "always", "never"),
}
_COUNT_MIN = {"image_pulls_at_once": 1, "sandbox_reserve": 0}
_COUNT_MAX = 100

DEFAULT_PATH = Path("/etc/warren/warren.toml")
REGISTRY_CONFIG_DIR = Path("/etc/containerd/certs.d")
DNS_DIR = Path("/var/lib/unbound/warren")
EDGE_USER = "haproxy"


@dataclass(frozen=True, slots=True, kw_only=True)
class Config:
    """The agent's settings. The TOML file has the same keys at its top level."""

    state_dir: Path = Path("/var/lib/warren")
    """The directory for node.json, pki/, mesh.key, worker/ and a manager's log."""
    etcd_settings: Path = Path("/etc/warren/etcd.toml")
    """The file with a manager's etcd endpoints and credentials. It is reread when it changes."""
    floating_addresses: Path = Path("/etc/warren/floating-addresses.json")
    """The file with the floating addresses of an ingress node. The `ingress` role writes it."""
    run_dir: Path = Path("/run/warren")
    """The directory for warren.sock, a manager's root-only API socket."""
    log_dir: Path = Path("/var/log/warren/tasks")
    """The parent of the task directories, which hold `<attempt>.log` (CRI format) and `hosts`."""
    audit_dir: Path = Path("/var/log/warren/audit")
    """The directory of the audit trail on managers."""
    volumes_dir: Path = Path("/var/lib/warren-volumes")
    """The parent of the local volumes. It is separate from other data, because only the removal of
    a volume may delete anything in it.
    """
    restic: Path = Path("/opt/warren/restic/bin/restic")
    """The program for scheduled backups. A host without it runs none."""
    state_backup_target: Path = Path("/etc/warren/state-backup.json")
    """The file with the target to which a manager backs up the cluster's state."""
    mounts_dir: Path = Path("/run/warren-mounts")
    """The directory in which tmpfs mounts and remote volumes are mounted."""
    volume_drivers_dir: Path = Path("/etc/warren/volume-drivers")
    """The directory of the volume driver programs, which is watched for changes."""
    bind_paths: tuple[str, ...] = ()
    """The host paths that tasks may mount, including subpaths. The default is none."""
    allow_privileged: bool = False
    """True if tasks may be privileged, which gives them root access to this host."""
    allow_host_network: bool = False
    """True if tasks may use this host's network, which gives them the network access of a node."""
    allow_capabilities: tuple[str, ...] = ()
    """The capabilities that tasks may add to the default ones, or `ALL`."""
    allow_devices: tuple[str, ...] = ()
    """The host devices that tasks may use, as paths that include their subpaths, or CDI kinds."""
    allow_sysctls: tuple[str, ...] = ()
    """The sysctls that tasks may set in addition to the safe ones."""
    allow_apparmor_profiles: tuple[str, ...] = ()
    """The AppArmor profiles, such as `unconfined`, that tasks may use besides the default."""
    protect_node: bool | None = None
    """True to keep tasks from `protected_networks` and from this host's private ports. By default,
    the cluster's `protect_nodes` decides.
    """
    protected_networks: tuple[str, ...] = DEFAULT_NETWORKS
    """The IPv4 and IPv6 networks that the tasks of a protected node cannot reach."""
    allow_node_ports: tuple[int, ...] = ()
    """The private TCP ports of a protected node that tasks may reach."""
    advertise_address: str = ""
    """The underlay address at which other nodes reach this one. Required to create or join."""
    public_address: str = ""
    """The address at which clients and nodes in other networks reach this one, if it differs."""
    listen_address: str = "0.0.0.0"
    """The address on which managers listen for API and join requests."""
    mesh_interface: str = "warren0"
    mesh_driver: str = "kernel"
    """Either `kernel` or `userspace` (wireguard-go, in its own unit). The wireguard role probes
    it.
    """
    mesh_keepalive_peers: str = "all"
    """The peers that get keepalives: `all`, or `nat` for only the paths through NAT. The agent role
    sets `nat` on new hosts. Hosts of older versions lack the key, and may depend on `all`.
    """
    runtime_dir: str = ""
    """The directory of the portable runtime. It is empty if the host uses the system runtime."""
    runtime_endpoint: str = "unix:///run/containerd/containerd.sock"
    cni_config_dir: Path = Path("/etc/cni/net.d")
    """The CNI configuration directory, used if the runtime does not report its own."""
    registry_config_dir: Path = REGISTRY_CONFIG_DIR
    """The directory of registry mirrors and CAs, used if the runtime does not report its own. The
    default is what the `containerd` role configures in every release.
    """
    cgroup_parent: str = "/warren"
    dns: bool = True
    """True if the host runs a DNS server for services, in the unit warren-dns.service."""
    dns_dir: Path = DNS_DIR
    """The directory for the DNS server's files and its control socket."""
    edge_user: str = EDGE_USER
    """The user, and the group of the same name, that the ingress proxy runs as."""
    published_ipv6: str = "auto"
    """The IPv6 mode of published ports: `always`, `never` or `auto`. With `auto`, they accept IPv6
    clients unless a host firewall filters forwarded packets.
    """
    metrics_address: str = "unix"
    """The address of a manager's /metrics: `unix` (the root-only metrics.sock), `mesh:PORT` (its
    mesh address, which nodes and the node's own tasks can reach) or `off`.
    """
    worker_metrics_address: str = f"mesh:{METRICS_PORT}"
    """The address of the worker's /metrics, in the same form. `unix` is worker-metrics.sock."""
    gateway_names: tuple[str, ...] = ()
    """The host names that browsers may use for the gateway, besides the host's addresses. `warren
    ui` opens the first one.
    """
    gateway_certificate: str = ""
    """The file with the gateway's certificate chain. If empty, the cluster's CA issues one."""
    gateway_key: str = ""
    """The file with the private key for `gateway_certificate`."""
    image_prune_begin: int = 85
    """The image disk usage, in percent, at which unused images are pruned. 0 disables this."""
    image_prune_end: int = 80
    """The usage at which pruning stops. If not below `image_prune_begin`, that minus 5 is used."""
    image_pulls_at_once: int = 3
    """The maximum number of concurrent image pulls."""
    sandbox_reserve: int = 4
    """The number of sandboxes that are kept ready for new tasks."""
    log_level: str = "info"
    log_format: str = "text"
    """Either `text`, or `json` for one object per line."""

    traces_endpoint: str = ""
    """The OTLP endpoint for managers' spans, such as `http://collector:4318`. Empty disables it."""

    @property
    def allows(self) -> Allowances:
        """The node policy: the extra privileges that the host's owner allows tasks to have."""
        implied = (UNCONFINED,) if self.allow_privileged else ()
        return Allowances(
            privileged=self.allow_privileged,
            host_network=self.allow_host_network or self.allow_privileged,
            capabilities=self.allow_capabilities,
            devices=tuple(each for each in self.allow_devices if each.startswith("/")),
            sysctls=self.allow_sysctls,
            apparmor_profiles=tuple(dict.fromkeys((*self.allow_apparmor_profiles, *implied))),
        )

    @property
    def protection(self) -> ProtectionPolicy:
        """The ways in which node protection differs from the default on this host."""
        modes = {True: ProtectionMode.ALWAYS, False: ProtectionMode.NEVER}
        return ProtectionPolicy(
            mode=ProtectionMode.CLUSTER if self.protect_node is None else modes[self.protect_node],
            open_ports=self.allow_node_ports,
            open_networks=open_networks(self.protected_networks),
        )

    @property
    def device_kinds(self) -> tuple[str, ...]:
        """The CDI kinds, such as `nvidia.com/gpu`, whose devices tasks may reserve."""
        return tuple(each for each in self.allow_devices if not each.startswith("/"))

    @property
    def mesh_key_path(self) -> Path:
        """The private key of the mesh interface, which is generated here and never leaves the
        host.
        """
        return self.state_dir / "mesh.key"

    @property
    def border_key_path(self) -> Path:
        """The private key of a border node's links, which also never leaves the host."""
        return self.state_dir / "border.key"

    @property
    def socket_path(self) -> Path:
        """The root-only API socket on a manager."""
        return self.run_dir / "warren.sock"

    @property
    def metrics_socket_path(self) -> Path:
        """The root-only socket for a manager's /metrics."""
        return self.run_dir / "metrics.sock"

    def debug_socket_path(self, daemon: str) -> Path:
        """Returns the root-only debug socket of the `manager` or `worker` daemon."""
        return self.run_dir / f"{daemon}-debug.sock"

    @property
    def worker_metrics_socket_path(self) -> Path:
        """The root-only socket for a worker's /metrics."""
        return self.run_dir / "worker-metrics.sock"


def load(path: Path = DEFAULT_PATH) -> Config:
    """Loads the configuration, with defaults for missing keys. InvalidInput names the file and
    key.
    """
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
        raise InvalidInput(f"unknown key; valid keys are {', '.join(known)}", path=f"{path}: {key}")
    if known[key] in (bool, bool | None):
        if not isinstance(value, bool):
            raise InvalidInput("must be true or false", path=f"{path}: {key}")
        return value
    if key in _COUNT_MIN:
        return _count(path, key, value)
    if known[key] is int:
        return _percentage(path, key, value)
    if get_origin(known[key]) is tuple:
        return (_ports if known[key] == tuple[int, ...] else _strings)(path, key, value)
    if not isinstance(value, str):
        raise InvalidInput("must be a string", path=f"{path}: {key}")
    refusal = _string_error(key, value)
    if refusal:
        raise InvalidInput(refusal, path=f"{path}: {key}")
    return Path(value) if known[key] is Path else value


def _string_error(key: str, value: str) -> str:
    """Returns the error message for an invalid string value, or "" if it is valid."""
    if value not in _CHOICES.get(key, (value,)):
        return f"must be {' or '.join(_CHOICES[key])}"
    if key in ("metrics_address", "worker_metrics_address"):
        found = _METRICS.fullmatch(value)
        if found is None or int(found[1] or 0) > 65535:
            return "must be unix, mesh:PORT or off"
    if key == "public_address" and value:
        return Address().check(value) or ""
    if key == "log_level" and value.upper() not in logging.getLevelNamesMapping():
        return "must be debug, info, warning or error"
    if key == "traces_endpoint" and not re.fullmatch(r"(https?://[^\s/]\S*)?", value):
        return "must be a URL such as http://collector:4318"
    if key == "edge_user" and not _USER_NAME.fullmatch(value):
        return "must be a user name such as haproxy"
    if key == "dns_dir" or (key == "runtime_dir" and value):
        return _path_error(value) or ""
    return ""


def _percentage(path: Path, key: str, value: object) -> int:
    """Parses a percentage. `false` means 0, because YAML turns `off` into `false`."""
    if value is False:
        return 0
    if value is True or not isinstance(value, int) or not 0 <= value <= 100:
        raise InvalidInput("must be a percentage from 0 to 100", path=f"{path}: {key}")
    return value


def _count(path: Path, key: str, value: object) -> int:
    least = _COUNT_MIN[key]
    if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= _COUNT_MAX:
        raise InvalidInput(f"must be a number from {least} to {_COUNT_MAX}", path=f"{path}: {key}")
    return value


def _ports(path: Path, key: str, value: object) -> tuple[int, ...]:
    if isinstance(value, list) and all(type(each) is int and 0 < each < 65536 for each in value):
        return tuple(value)
    raise InvalidInput("must be a list of ports from 1 to 65535", path=f"{path}: {key}")


def _strings(path: Path, key: str, value: object) -> tuple[str, ...]:
    what, refusal = _LISTS[key]
    if not isinstance(value, list) or not all(isinstance(each, str) for each in value):
        raise InvalidInput(f"must be a list of {what}", path=f"{path}: {key}")
    for text in filter(None, map(refusal, value)):
        raise InvalidInput(text, path=f"{path}: {key}")
    return tuple(value)


def _path_error(text: str) -> str | None:
    is_absolute = text.startswith("/") and ".." not in text.split("/")
    return None if is_absolute else f"{text!r} is not an absolute path without '..'"


def _device_error(text: str) -> str | None:
    if not text.startswith(("/", "dev/")):
        problem = devices.KIND.check(text)
        return problem and f"{problem}, or a path under /dev"
    below = text.startswith("/dev/") and text != "/dev/"
    return _path_error(text) if below else f"{text!r} is not a path under /dev"


def _network_error(text: str) -> str | None:
    try:
        ip_network(text.replace("%", " "))  # Python accepts a zone, which nft does not.
    except ValueError:
        return f"{text!r} is not an address or a network such as 192.0.2.0/24"
    return None


def _name_error(text: str) -> str | None:
    return None if _HOST_NAME.fullmatch(text) else f"{text!r} is not a valid host name"


_LISTS: Mapping[str, tuple[str, Callable[[str], str | None]]] = {
    "bind_paths": ("paths", _path_error),
    "gateway_names": ("names", _name_error),
    "protected_networks": ("networks", _network_error),
    "allow_capabilities": ("capabilities", capabilities.refusal),
    "allow_devices": ("paths", _device_error),
    "allow_sysctls": ("sysctls", sysctls.refusal),
    "allow_apparmor_profiles": ("profiles", APPARMOR_PROFILE.check),
}
"""The element name and the element validator of each list setting."""
