"""A user's machine without a checkout, on which the README's names lead to local stand-ins."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pexpect
import yaml

from tests.contract.support import self_signed
from tests.harness import documented
from tests.harness.cluster import FOR_EMULATED_CPUS, Cluster
from tests.harness.commands import run
from tests.harness.fleet import fleets
from tests.harness.fleet.fleets import Fleet
from tests.harness.waiting import EMULATED_SECONDS
from tools import release

REPOSITORY = "https://github.com/cuemby/warren-ansible.git"
PYTHON = "3.15"
ALIASES = {"server.example.com": "m1", "second.example.com": "m2"}
TRUST = {r"\(yes/no/\[fingerprint\]\)\? ": "yes\n"}
ACME, MANAGEMENT, DNS, DNS_API = 5400, 5401, 5402, 5403
"""Hosts can reach only the ports 5000 to 5999 of this machine."""


@dataclass(frozen=True)
class Newcomer:
    """Runs commands in a terminal, in the directory of an application."""

    home: Path

    @property
    def project(self) -> Path:
        return self.home / "shop"

    @property
    def inventory(self) -> Path:
        return self.home / ".config/warren/inventories/warren"

    def environment(self) -> dict[str, str]:
        own = ("ANSIBLE_", "WARREN_", "PYTHON", "VIRTUAL_ENV", "XDG_", "SSH_", "PIPX_")
        return {
            **{name: value for name, value in os.environ.items() if not name.startswith(own)},
            "HOME": str(self.home),
            "PATH": f"{self.home}/.local/bin:{self.home}/bin:/usr/bin:/usr/sbin",
            "GIT_ALLOW_PROTOCOL": "file",
            "DOCKER_HOST": f"unix://{self.home}/no-docker.sock",
            "CONTAINERS_STORAGE_CONF": str(self.home / "storage.conf"),
        }

    def attempt(self, command: str, answers: dict[str, str] | None = None) -> tuple[int, str]:
        """Returns the exit code and the output. `answers` maps prompts to what the user types."""
        output, code = pexpect.run(
            f"bash -c {json.dumps(command)}",
            cwd=self.project,
            env=self.environment(),
            events=answers,
            timeout=3600,
            withexitstatus=True,
            encoding="utf-8",
        )
        lines = [line.rpartition("\r\x1b[K")[2] for line in output.split("\r\n")]
        print(f"$ {command}", *lines, sep="\n")
        return code, "\n".join(lines)

    def run(self, command: str, answers: dict[str, str] | None = None) -> str:
        code, output = self.attempt(command, answers)
        assert code == 0, output
        return output


@contextmanager
def of(hosts: Cluster, home: Path) -> Iterator[Newcomer]:
    """Provides a user with the application of docs/start/quickstart.md and access to the hosts."""
    fleet = fleets.existing(hosts.name)
    user = Newcomer(home)
    _set_up(home, fleet)
    with _certificate_authority(home / "pebble", fleet) as variables:
        variables |= FOR_EMULATED_CPUS if hosts.has_vms else {}
        (user.inventory / "group_vars").mkdir(parents=True)
        (user.inventory / "group_vars/all.yml").write_text(yaml.safe_dump(variables))
        yield user


def commands(page: Path, heading: str) -> list[str]:
    """Returns the lines of the first shell block under a heading."""
    section = page.read_text().partition(f"\n## {heading}\n")[2]
    return re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[0].splitlines()


def page_from(user: Newcomer, hosts: Cluster, name: str) -> str:
    """Requests the application from a node, and trusts only the CA's root certificate."""
    curl = "curl --silent --show-error --fail --noproxy '*' --max-time 5"
    roots = f"https://{hosts.gateway}:{MANAGEMENT}/roots/0"
    user.run(f"{curl} --cacert ~/pebble/certificate.pem --output ~/root.pem {roots}")
    retries = EMULATED_SECONDS if hosts.has_vms else 20
    return user.run(
        f"{curl} --retry {retries} --retry-delay 1 --retry-all-errors --cacert ~/root.pem "
        f"--resolve app.example.com:443:{hosts.address(name)} https://app.example.com/"
    ).splitlines()[-1]


def _set_up(home: Path, fleet: Fleet) -> None:
    """Redirects Git to a copy of the sources, and ssh to the fleet, whose keys are unknown."""
    sources = home / "repository"
    release.copy_sources(sources)
    author = "-c user.name=test -c user.email=test@example.com"
    commit = f"git init -q && git add . && git {author} commit -qm Sources"
    subprocess.run(commit, shell=True, cwd=sources, check=True)
    aliases = "".join(
        f"Host {alias}\n  HostName {fleets.address_of(name, fleet.subnet)}\n"
        for alias, name in ALIASES.items()
    )
    files = {
        ".gitconfig": f'[url "file://{sources}"]\n  insteadOf = {REPOSITORY}\n',
        # ssh ignores $HOME.
        "bin/ssh": f'#!/bin/sh\nexec /usr/bin/ssh -F {home}/ssh_config "$@"\n',
        "bin/sftp": f'#!/bin/sh\nexec /usr/bin/sftp -S {home}/bin/ssh "$@"\n',
        "bin/scp": f'#!/bin/sh\nexec /usr/bin/scp -S {home}/bin/ssh "$@"\n',
        "ssh_config": f"{aliases}Host *\n  IdentityFile {fleet.key}\n"
        f"  UserKnownHostsFile {home}/known_hosts\n",
        "storage.conf": f'[storage]\ndriver = "vfs"\ngraphroot = "{home}/images"\n'
        f'runroot = "{home}/run"\n',
        "shop/Dockerfile": "FROM scratch\nCOPY busybox index.html /\n"
        'CMD ["/busybox", "httpd", "-f", "-p", "8080"]\n',
        "shop/compose.yaml": documented.blocks_in("start/quickstart.md")[0],
        "shop/index.html": "Hello from the shop\n",
    }
    for name, text in files.items():
        (home / name).parent.mkdir(exist_ok=True)
        (home / name).write_text(text)
        (home / name).chmod(0o755 if name.startswith("bin/") else 0o644)
    shutil.copy(shutil.which("busybox"), home / "shop")
    (home / "bin/python3").symlink_to(run("tools/find-python", PYTHON).stdout.strip())


@contextmanager
def _certificate_authority(place: Path, fleet: Fleet) -> Iterator[dict[str, object]]:
    """Runs Pebble, for which every name resolves to m1. Yields the variables that select it."""
    place.mkdir()
    self_signed.write(place, fleet.gateway)
    config = {
        "listenAddress": f"{fleet.gateway}:{ACME}",
        "managementListenAddress": f"{fleet.gateway}:{MANAGEMENT}",
        "certificate": str(place / "certificate.pem"),
        "privateKey": str(place / "key.pem"),
        "httpPort": 80,
        "tlsPort": 443,
    }
    (place / "pebble.json").write_text(json.dumps({"pebble": config}))
    variables: dict[str, object] = {
        "warren_acme_directory": f"https://{fleet.gateway}:{ACME}/dir",
        "warren_acme_ca": (place / "certificate.pem").read_text(),
    }
    dns = ["pebble-challtestsrv", "-defaultIPv4", fleet.host("m1").address, "-defaultIPv6", ""]
    dns += ["-dns01", f"{fleet.gateway}:{DNS}", "-management", f"{fleet.gateway}:{DNS_API}"]
    dns += ["-http01", "", "-https01", "", "-tlsalpn01", ""]
    pebble = ["pebble", "-config", "pebble.json", "-dnsserver", f"{fleet.gateway}:{DNS}"]
    quick = {**os.environ, "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}
    with (place / "log").open("w") as log:
        servers = [
            subprocess.Popen(each, cwd=place, env=quick, stdout=log, stderr=log)
            for each in (dns, pebble)
        ]
    try:
        yield variables
    finally:
        for server in servers:
            server.kill()
            server.wait()
