# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the security settings of a host for `warren_security_facts`, and changes nothing.

The result has the form of `HostFacts` in `warren.core.security`, where the rules are. A source
that cannot be read is reported with the reason, so that its checks never count as passed.
"""

from __future__ import annotations

import contextlib
import ipaddress
import json
import os
import platform
import re
import shutil
import stat
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host import (
    apparmor,
    os_upgrades,
    runtimes,
)
from ansible_collections.warren.core.plugins.module_utils.host.host_files import (
    open_files,
    read,
    toml_strings,
)

SYSCTLS = (
    *("fs.protected_hardlinks", "fs.protected_symlinks", "fs.suid_dumpable"),
    *("kernel.dmesg_restrict", "kernel.randomize_va_space", "kernel.unprivileged_bpf_disabled"),
    *("net.ipv4.conf.all.accept_redirects", "net.ipv4.conf.all.accept_source_route"),
    "net.ipv4.tcp_syncookies",
)
_SSHD_KEYS = (
    *("authenticationmethods", "kbdinteractiveauthentication", "passwordauthentication"),
    *("permitemptypasswords", "permitrootlogin", "port"),
)
_PACKAGE_LISTS_AGE_MAX = 7 * 86400
_TIMEOUT = 60
_LISTENING = {"tcp": "0A", "udp": "07"}
"""The states in /proc/net of a socket that accepts new clients."""


class NotApplicableError(Exception):
    """The host lacks the thing to check, or the data to check it with."""


class CommandError(Exception):
    """A program failed."""


def run(*argv: str, codes: tuple[int, ...] = (0,)) -> str:
    """Returns a program's output. Raises NotApplicableError if it is not installed."""
    path = f"{runtimes.search_path()}:{runtimes.HOST_PATH}"
    program = shutil.which(argv[0], path=path)
    if program is None:
        raise NotApplicableError(f"{argv[0]} is not installed")
    done = subprocess.run(
        (program, *argv[1:]),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
        timeout=_TIMEOUT,
        env={**os.environ, "LC_ALL": "C", "LANGUAGE": "", "PATH": path},
    )
    if done.returncode not in codes:
        reason = " ".join(done.stderr.split())[-300:]
        raise CommandError(f"{argv[0]} failed with exit code {done.returncode}: {reason}")
    return done.stdout


class Host:
    """Reads each source with the method of its name. Tests replace `root` and `command`."""

    def __init__(self, root: Path = Path("/"), command: Callable[..., str] = run) -> None:
        self._root, self._run = root, command
        self._config = toml_strings(root / "etc/warren/warren.toml")
        self._state_dir = self._config.get("state_dir", "/var/lib/warren")
        self._runtime = runtimes.TABLE["portable" if self._config.get("runtime_dir") else "system"]
        self.member: dict[str, Any] = {}
        with contextlib.suppress(ValueError):
            self.member = json.loads(read(self._path(f"{self._state_dir}/node.json")))

    def facts(self) -> dict[str, Any]:
        """Returns all facts. A source that fails does not affect the others."""
        found: dict[str, Any] = {"errors": {}, "skipped": {}}
        found.update(cluster_id=self.member.get("cluster_id", ""), node=self.member.get("name", ""))
        for source in (
            *(self.sshd, self.firewall, self.listeners, self.sysctls, self.clock, self.updates),
            *(self.reboot, self.files, self.swap, self.registries, self.confinement, self.metrics),
            self.certificates,
        ):
            try:
                found[source.__name__] = source()
            except NotApplicableError as reason:
                found["skipped"][source.__name__] = str(reason)
            except (CommandError, LookupError, OSError, ValueError, subprocess.TimeoutExpired) as e:
                found["errors"][source.__name__] = str(e)
        return found

    def sshd(self) -> dict[str, str]:
        """Returns the effective settings outside of `Match` blocks."""
        # Older versions refuse -T without a connection if the file has a Match block.
        lines = self._run("sshd", "-T", "-C", "user=-,host=-,addr=-").splitlines()
        settings = dict(line.lower().partition(" ")[::2] for line in lines)
        return {key: settings[key] for key in _SSHD_KEYS if key in settings}

    def firewall(self) -> bool:
        """Returns True if an input chain drops packets by default, or has such a final rule."""
        with contextlib.suppress(NotApplicableError, CommandError):
            rules = self._run("iptables-legacy-save") if self._has_legacy_tables() else ""
            if re.search(r"^(:INPUT DROP|-A INPUT -j (DROP|REJECT))", rules, re.MULTILINE):
                return True
        for entry in json.loads(self._run("nft", "-j", "list", "chains"))["nftables"]:
            chain = entry.get("chain", {})
            if chain.get("hook") == "input" and chain["family"] in ("ip", "inet"):
                place = (chain["family"], chain["table"], chain["name"])
                # The last pattern is how nft prints the REJECT target of iptables.
                final = r'^\s*(counter packets \d+ bytes \d+ )?(drop|reject|xt target "?REJECT)\b'
                if chain.get("policy") == "drop" or re.search(
                    final, self._run("nft", "list", "chain", *place), re.MULTILINE
                ):
                    return True
        return False

    def listeners(self) -> list[dict[str, Any]]:
        """Returns the sockets of processes that other hosts can reach. The kernel's are omitted."""
        sockets = dict(self._listening_sockets())
        owners: dict[str, Path] = {}
        # A service is a better answer than systemd, which has PID 1 and may hold the socket too.
        for process in sorted(self._root.glob("proc/[0-9]*"), key=lambda each: int(each.name)):
            for target in open_files(process):
                if target in sockets and owners.setdefault(target, process).name == "1":
                    owners[target] = process
        found = {sockets[target]: _process(process) for target, process in owners.items()}
        return [{"protocol": key[0], "port": key[1], **found[key]} for key in sorted(found)]

    def sysctls(self) -> dict[str, int]:
        """Returns the settings that this kernel has."""
        texts = {name: read(self._root / "proc/sys" / name.replace(".", "/")) for name in SYSCTLS}
        if not any(texts.values()):
            raise OSError("cannot read /proc/sys")
        return {name: int(text) for name, text in texts.items() if text}

    def clock(self) -> bool:
        """Returns the kernel's flag, which every NTP client sets."""
        return self._run("timedatectl", "show", "-p", "NTPSynchronized", "--value").strip() == "yes"

    def updates(self) -> list[str]:
        """Returns the pending security updates in the cached package lists, without a refresh."""
        if not self._path("/var/lib/dpkg/status").exists():
            argv = ("dnf", "--cacheonly", "--quiet", "check-update", "--security")
            return re.findall(r"^(\S+)\.\w+\s", self._run(*argv, codes=(0, 100)), re.MULTILINE)
        lists = list(self._root.glob("var/lib/apt/lists/*security*"))
        if not lists:
            raise NotApplicableError("apt has no list of security updates; run apt-get update")
        no_files = ("Dir::Cache::pkgcache", "Dir::Cache::srcpkgcache", "Dir::Log::Planner")
        plan = self._run(
            "apt-get", "--simulate", *(f"-o{each}=" for each in no_files), "dist-upgrade"
        )
        found = re.findall(
            r"^Inst (\S+) [^(]*\([^)]*-security\b", plan, re.MULTILINE | re.IGNORECASE
        )
        age = time.time() - max(each.stat().st_ctime for each in lists)
        if not found and age > _PACKAGE_LISTS_AGE_MAX:
            raise NotApplicableError("apt's lists are more than a week old; run apt-get update")
        return found

    def reboot(self) -> bool:
        """Returns True if a package has asked for a reboot, or a new kernel is installed."""
        is_requested = self._path("/run/reboot-required").exists()
        return is_requested or os_upgrades.has_new_kernel(platform.release(), self._root)

    def files(self) -> list[dict[str, Any]]:
        """Returns the permissions of those files of Warren and containerd that exist."""
        state, config, runtime = self._state_dir, self._config, self._runtime
        private = (
            *(state, f"{state}/mesh.key", f"{state}/node.json", f"{state}/pki/*.key"),
            *(config.get("audit_dir", "/var/log/warren/audit"), "/run/warren/*.sock"),
            *("/etc/warren/etcd.toml", "/etc/warren/etcd/*.key", config.get("gateway_key", "")),
            *("/etc/warren/acme-dns.json", "/etc/warren/state-backup.json"),
        )
        public = ("/etc/warren", "/etc/warren/warren.toml", "/opt/warren", "/opt/warren/venv")
        settings = (runtime["containerd_config"], runtime["registry_dir"])
        return [
            *self._permissions(private, private=True, runtime=False),
            *self._permissions(public, private=False, runtime=False),
            *self._permissions((runtime["containerd_socket"],), private=True, runtime=True),
            *self._permissions(settings, private=False, runtime=True),
        ]

    def swap(self) -> list[str]:
        """Returns the swap areas that are on a disk without dm-crypt."""
        found = []
        for line in (self._root / "proc/swaps").read_text().splitlines()[1:]:
            name, kind = line.split()[:2]
            device = path = name.replace("\\040", " ")
            if kind == "file":
                device = self._run("findmnt", "-nv", "-o", "SOURCE", "-T", path).strip()
            if not device.startswith("/dev/zram") and not self._is_encrypted(device):
                found.append(path)
        return found

    def registries(self) -> list[str]:
        """Returns the registries with `skip_verify`, or a server or mirror with plain HTTP."""
        unsafe = (
            r"""^[^#\n]*(skip_verify\s*=\s*true|["']http://(?!(localhost|127\.[\d.]+)[:/"']))"""
        )
        files = sorted(self._path(self._runtime["registry_dir"]).glob("*/hosts.toml"))
        return [each.parent.name for each in files if re.search(unsafe, read(each), re.MULTILINE)]

    def confinement(self) -> dict[str, bool]:
        """Returns the state of seccomp and AppArmor."""
        if not self.member:
            raise NotApplicableError("the host is not a node")
        state = {f"apparmor_{key}": value for key, value in apparmor.describe(self._root).items()}
        return {"seccomp": "Seccomp:" in (self._root / "proc/1/status").read_text(), **state}

    def metrics(self) -> str:
        """Returns the address of a manager's metrics, unless node protection closes its port."""
        is_manager = "manager" in self.member.get("roles", ())
        address = self._config.get("metrics_address", "unix") if is_manager else ""
        if port := address.partition(":")[2]:
            with contextlib.suppress(CommandError):  # Only a protected node has the table.
                closed = self._run(
                    "nft", "list", "set", "inet", "warren_protection", "private_ports"
                )
                return "" if port in re.findall(r"\d+", closed) else address
        return address

    def certificates(self) -> dict[str, str]:
        """Returns the certificates, without any key that is in the same file."""
        patterns = (
            *(f"{self._state_dir}/pki/node.crt", "/etc/warren/etcd/manager.crt"),
            *("/etc/warren/etcd/client.crt", "/etc/warren-etcd/member.crt"),
        )
        pem = re.compile(r"-+BEGIN CERTIFICATE-+[^-]*-+END CERTIFICATE-+")
        texts = {name: read(self._path(name)) for name in patterns if self._path(name).exists()}
        return {name: next(iter(pem.findall(text)), "") for name, text in texts.items()}

    def _path(self, path: str) -> Path:
        return self._root / path.lstrip("/")

    def _has_legacy_tables(self) -> bool:
        """Returns True if iptables-legacy is in use. Otherwise, running it would load modules."""
        return "filter" in read(self._root / "proc/net/ip_tables_names")

    def _listening_sockets(self) -> Iterator[tuple[str, tuple[str, int]]]:
        for table in ("tcp", "udp", "tcp6", "udp6"):
            path = self._root / "proc/net" / table
            text = read(path) if table.endswith("6") else path.read_text()
            for columns in map(str.split, text.splitlines()[1:]):
                address, port = columns[1].split(":")
                if columns[3] == _LISTENING[table[:3]] and not _is_loopback(address):
                    yield f"socket:[{columns[9]}]", (table[:3], int(port, 16))

    def _permissions(self, patterns: tuple[str, ...], **kind: bool) -> Iterator[dict[str, Any]]:
        for pattern in filter(None, patterns):
            for path in filter(Path.exists, sorted(self._root.glob(pattern.lstrip("/")))):
                status = path.stat()
                yield {
                    "path": f"/{path.relative_to(self._root)}",
                    "mode": stat.S_IMODE(status.st_mode),
                    "uid": status.st_uid,
                    "gid": status.st_gid,
                    **kind,
                }

    def _is_encrypted(self, device: str) -> bool:
        return "crypt" in self._run("lsblk", "--inverse", "-nr", "-o", "TYPE", device).split()


def _is_loopback(text: str) -> bool:
    """Checks an address from /proc/net, which consists of little-endian words."""
    data = bytes.fromhex(text)
    address = ipaddress.ip_address(b"".join(data[i : i + 4][::-1] for i in range(0, len(data), 4)))
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback


def _process(process: Path) -> dict[str, Any]:
    groups = read(process / "cgroup")
    units = re.findall(r"/([^/\n]+\.service)\b", groups)
    return {
        "program": read(process / "comm").strip(),
        "unit": units[-1] if units else "",
        "is_warren": re.search(r"/warren([-./]|$)", groups, re.MULTILINE) is not None,
    }
