# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolves a bundle's Debian packages with apt, against a minimal system of the target release.

Each release has a private apt root with its own sources, keyring, lists and dpkg status. The local
apt configuration is only read, to find the mirror.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import (
    BundleError,
    sha256,
)

KEYRINGS = Path("/usr/share/keyrings")
KEYRING = "debian-archive-keyring.gpg"

# Every Debian host that Ansible can manage has these packages, so the bundle omits them.
BASE = ("apt", "openssh-server", "python3", "systemd-sysv")
# Otherwise, apt would choose usrmerge, whose dependency perl is missing on a minimal host.
BASE_OF = {"bookworm": ("usr-is-merged",)}

INSTALL = ("install", "--yes", "--no-install-recommends")


class PrivateApt:
    """Runs apt for one release and architecture in a private root directory."""

    def __init__(self, directory: Path, release: str, architecture: str) -> None:
        self.directory = directory
        self.release = release
        self.architecture = architecture
        self.config = directory / "apt.conf"
        self.base = ""

    def prepare(self) -> None:
        """Creates the root and downloads the release's package lists from this machine's mirror.

        The minimal system is the latest point release. A host may lack security updates, so the
        bundle includes the updates that its packages depend on.
        """
        release, *updates = debian_sources(self.release)
        for name in ("etc/parts", "etc/sources", "etc/preferences", "etc/trusted"):
            (self.directory / name).mkdir(parents=True, exist_ok=True)
        for name in ("state/lists/partial", "cache/archives/partial"):
            (self.directory / name).mkdir(parents=True, exist_ok=True)
        self._copy_keyring()
        self.config.write_text(self._config(), encoding="utf-8")
        self._update([release])
        base = self._would_install([*self._required(), *BASE, *BASE_OF.get(self.release, ())])
        self.base = self._as_installed({package[0] for package in base})
        self._update([release, *updates])
        self._set_status(self.base)

    def closure(self, names: list[str]) -> list[str]:
        """Returns the packages, with versions, that a minimal host needs to install `names`."""
        return [f"{name}={version}" for name, version in self._would_install(names)]

    def download(self, packages: list[str], target: Path) -> dict[str, dict[str, Any]]:
        """Downloads the packages into `target`, reusing cached downloads."""
        archives = self.directory / "cache" / "archives"
        self._apt(*INSTALL, "--download-only", *packages)
        listing = self._apt(
            *INSTALL,
            "--print-uris",
            "--option",
            "Dir::Cache::archives=/nonexistent",
            *packages,
        )
        entries = {}
        for archive in re.findall(r"^'[^']+' (\S+\.deb) ", listing, re.MULTILINE):
            shutil.copyfile(archives / archive, target / archive)
            entries[archive] = describe(target / archive)
        if len(entries) != len(packages):
            raise BundleError(
                f"bundle: apt downloaded only {len(entries)} of {len(packages)} packages"
            )
        return entries

    def _update(self, sources: list[str]) -> None:
        text = "\n".join(sources) + "\n"
        (self.directory / "etc" / "sources.list").write_text(text, encoding="utf-8")
        self._set_status("")
        self._apt("update", "--error-on=any")

    def _copy_keyring(self) -> None:
        keyring = KEYRINGS / KEYRING
        if not keyring.exists():
            raise BundleError(f"bundle: {keyring} is missing: install debian-archive-keyring")
        shutil.copyfile(keyring, self.directory / "etc" / "trusted" / KEYRING)

    def _config(self) -> str:
        """Returns an apt.conf with private paths. Only the HTTP and HTTPS settings are
        inherited.
        """
        root = self.directory
        etc, state, cache = root / "etc", root / "state", root / "cache"
        own = {
            "APT::Architecture": self.architecture,
            "APT::Install-Recommends": "false",
            "APT::Sandbox::User": "root",
            "Acquire::Languages": "none",
            "Dir::State": state,
            "Dir::State::status": state / "status",
            "Dir::State::extended_states": state / "extended_states",
            "Dir::Cache": cache,
            "Dir::Etc::main": etc / "apt.conf",
            "Dir::Etc::parts": etc / "parts",
            "Dir::Etc::sourcelist": etc / "sources.list",
            "Dir::Etc::sourceparts": etc / "sources",
            "Dir::Etc::preferences": etc / "preferences.conf",
            "Dir::Etc::preferencesparts": etc / "preferences",
            "Dir::Etc::trusted": etc / "trusted.gpg",
            "Dir::Etc::trustedparts": etc / "trusted",
        }
        lines = [f'{key} "{value}";' for key, value in own.items()]
        lines.append(
            f'#clear APT::Architectures;\nAPT::Architectures {{ "{self.architecture}"; }};'
        )
        machine = run(["apt-config", "dump", "Acquire::http", "Acquire::https"])
        return "\n".join([machine.strip(), *lines]) + "\n"

    def _required(self) -> list[str]:
        available = self._cache("dumpavail")
        return sorted(
            {
                field(stanza, "Package")
                for stanza in available.split("\n\n")
                if field(stanza, "Essential") == "yes" or field(stanza, "Priority") == "required"
            }
        )

    def _as_installed(self, names: set[str]) -> str:
        stanzas: dict[str, str] = {}
        for stanza in self._cache("show", "--no-all-versions", *sorted(names)).split("\n\n"):
            if stanza.strip():
                mark = "\nStatus: install ok installed\n"
                stanzas[field(stanza, "Package")] = stanza.strip().replace("\n", mark, 1)
        return "\n\n".join(stanzas.values()) + "\n"

    def _would_install(self, names: list[str]) -> list[tuple[str, str]]:
        simulated = self._apt(*INSTALL, "--simulate", *names)
        found = re.findall(r"^Inst (\S+) (?:\[\S+\] )?\((\S+) ", simulated, re.MULTILINE)
        return sorted((name.partition(":")[0], version) for name, version in found)

    def _set_status(self, text: str) -> None:
        (self.directory / "state" / "status").write_text(text, encoding="utf-8")

    def _apt(self, *arguments: str) -> str:
        return self._run("apt-get", "-q", *arguments)

    def _cache(self, *arguments: str) -> str:
        return self._run("apt-cache", *arguments)

    def _run(self, *argv: str) -> str:
        try:
            return run(list(argv), APT_CONFIG=str(self.config))
        except BundleError as error:
            hint = ""
            if "NO_PUBKEY" in str(error) or "EXPKEYSIG" in str(error):
                hint = "; upgrade debian-archive-keyring to get the keys of newer releases"
            raise BundleError(
                f"bundle: cannot get Debian packages for {self.release}: {error}{hint}"
            ) from None


def index(directory: Path) -> str:
    """Returns a Packages index for the .deb files in a directory, making it an apt repository."""
    stanzas = []
    for path in sorted(directory.glob("*.deb")):
        control = run(["dpkg-deb", "--field", str(path)]).strip()
        size, digest = path.stat().st_size, sha256(path)
        stanzas.append(f"{control}\nFilename: ./{path.name}\nSize: {size}\nSHA256: {digest}\n")
    return "\n".join(stanzas)


def mirrors() -> dict[str, str]:
    """Returns the URIs of this machine's Debian mirrors, by label. Empty without Debian's apt."""
    if not shutil.which("apt-get"):
        return {}
    target_format = "$(ORIGIN)|$(LABEL)|$(REPO_URI)"
    listing = run(["apt-get", "indextargets", "--format", target_format, "Created-By: Packages"])
    found: dict[str, str] = {}
    for line in listing.splitlines():
        origin, label, uri = line.split("|", 2)
        if origin == "Debian":
            found.setdefault(label, uri)
    return found


def proxies() -> dict[str, str]:
    """Returns the proxies of this machine's apt, as environment variables."""
    if not shutil.which("apt-config"):
        return {}
    settings = run(["apt-config", "dump", "Acquire::http", "Acquire::https"])
    found = re.findall(r'^Acquire::(https?)::Proxy "(http.*)";$', settings, re.MULTILINE)
    return {f"{scheme}_proxy": url for scheme, url in found}


def debian_sources(release: str) -> list[str]:
    """Returns sources.list lines that use this machine's mirrors, with the base release first."""
    uris = mirrors()
    if "Debian" not in uris:
        raise BundleError(
            f"bundle: the packages of {release} need apt with Debian's package lists on this "
            "machine: on Debian, run `apt-get update` first; elsewhere, set warren_bundle_releases "
            "to [portable] and warren_runtime to portable"
        )
    lines = [f"deb {uris['Debian']} {suite} main" for suite in (release, f"{release}-updates")]
    if "Debian-Security" in uris:
        lines.append(f"deb {uris['Debian-Security']} {release}-security main")
    return lines


def describe(path: Path) -> dict[str, Any]:
    """Returns the manifest entry for a package."""
    show_format = "${Package}|${Version}|${Architecture}|${binary:Summary}"
    text = run(["dpkg-deb", "--show", f"--showformat={show_format}", str(path)])
    package, version, architecture, summary = text.split("|", 3)
    return {
        "sha256": sha256(path),
        "size": path.stat().st_size,
        "package": package,
        "version": version,
        "architecture": architecture,
        "purpose": summary.strip(),
    }


def field(stanza: str, name: str) -> str:
    """Returns a field of a package list stanza, or an empty string if it is missing."""
    match = re.search(rf"^{name}: *(.*)$", stanza, re.MULTILINE)
    return match[1].strip() if match else ""


def run(argv: list[str], **environment: str) -> str:
    """Runs a program and returns its stdout. Raises BundleError with its error lines on failure."""
    fixed = {"LC_ALL": "C", "DEBIAN_FRONTEND": "noninteractive"}
    try:
        done = subprocess.run(
            argv,
            capture_output=True,
            text=True,
            check=False,
            stdin=subprocess.DEVNULL,
            env={**os.environ, **fixed, **environment},
        )
    except FileNotFoundError:
        raise BundleError(f"{argv[0]} is not installed on the control node") from None
    if done.returncode:
        lines = (done.stderr.strip() or done.stdout.strip() or "no output").splitlines()
        if "ERROR: Exception:" in lines:  # pip crashed, and its last line has the cause.
            lines = lines[-1:]
        errors = [line for line in lines if line.startswith(("E:", "ERROR:", "error:"))]
        reason = " ".join((errors or lines[-1:])[:3])
        raise BundleError(f"{' '.join(argv[:3])}: {reason}")
    return done.stdout
