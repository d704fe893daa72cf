"""Writes the example's inventory and certificates, and runs commands as its operator."""

import os
import shlex
import subprocess
from pathlib import Path

from tests.harness import ROOT
from tests.harness import commands as harness_commands
from tests.harness.fleet import commands
from tests.harness.fleet.errors import FleetError
from tests.hosts.example import builder, network
from tests.hosts.example.network import EDGE, HOME, PARTNERS_SITE, PRIVATE, PUBLIC, SITE

SOURCE = ROOT / "examples/hardened-hello"
INVENTORY = ROOT / "inventory/hardened-hello"
# Ansible skips hidden entries of an inventory directory.
STATE = INVENTORY / ".state"
ARCHIVE = STATE / "hello.tar"
VERSION = "1.0.0"
CURL = (*network.inside(network.VISITOR), "curl", "--cacert", str(STATE / "site-ca.crt"))
PARTNER = ("--cert", str(STATE / "partner.crt"), "--key", str(STATE / "partner.key"))

# What the example's Makefile and the CLI need to use the local hosts.
SETTINGS = {
    "WARREN_CONFIG_DIR": str(STATE / "config"),
    "WARREN_CONTEXT": "example",
    "BASE": builder.BASE_IMAGE,
    "BUILDAH": " ".join(builder.BUILDAH),
    "BUILD_OPTIONS": "--isolation chroot --pull-never",
    "CURL": " ".join(CURL),
    "OUT": str(STATE),
    "URL": f"https://{SITE}",
}

HOSTS = f"""\
---
# Written by `make example`.
warren_managers:
  hosts:
    m1:
      ansible_host: {EDGE.address}
      ansible_ssh_common_args: -F {PUBLIC.ssh_config}
warren_workers:
  hosts:
    m1:
    w1:
      ansible_host: {HOME.address}
      ansible_ssh_common_args: -F {PRIVATE.ssh_config}
      warren_node_labels: {{site: home}}
warren_edges:
  hosts:
    m1:
all:
  vars:
    warren_cluster_name: example
    warren_bundle: {ROOT}/bundle
"""


def run(*argv: str | Path, text_in: str | None = None) -> str:
    """Runs a command, and returns its output. A failure raises an error with all of the output."""
    done = attempt(*argv, text_in=text_in)
    if done.returncode:
        raise FleetError(f"{done.stdout}{done.stderr}\n{shlex.join(map(str, argv))} failed")
    return done.stdout


def attempt(*argv: str | Path, text_in: str | None = None) -> subprocess.CompletedProcess[str]:
    # The variables of an outer make, such as VERSION, must not reach the example's Makefile.
    environment = {**os.environ, **SETTINGS, "MAKEFLAGS": ""}
    environment.pop("WARREN_ENDPOINTS", None)  # It would select another cluster.
    return harness_commands.attempt(*argv, stdin=text_in or "", environment=environment)


def make(*targets: str, version: str = VERSION, source: Path = SOURCE) -> list[str]:
    """Returns the command that runs targets of the pipeline."""
    return ["make", "-C", str(source), f"VERSION={version}", *targets]


def write_inventory() -> None:
    STATE.mkdir(mode=0o700, parents=True, exist_ok=True)
    (INVENTORY / "hosts.yml").write_text(HOSTS)
    exports = [f"export {name}={shlex.quote(value)}\n" for name, value in SETTINGS.items()]
    exports.append(f'export PATH={shlex.quote(str(ROOT / ".venv/bin"))}:"$PATH"\n')
    (STATE / "env").write_text("".join(exports))


def create_secrets() -> None:
    """Stores the site's certificate and the CA of the client certificates in the cluster."""
    issue("site-ca")
    issue("site", ca="site-ca", extension=f"subjectAltName=DNS:{SITE},DNS:{PARTNERS_SITE}")
    issue("partners-ca")
    issue("partner", ca="partners-ca", extension="extendedKeyUsage=clientAuth")
    chain = [(STATE / name).read_text() for name in ("site.crt", "site-ca.crt", "site.key")]
    (STATE / "site.pem").write_text("".join(chain))
    secrets = "secrets: {hello-tls: {src: site.pem}, partners-ca: {src: partners-ca.crt}}\n"
    (STATE / "secrets.yml").write_text(secrets)
    run("warren", "apply", "-f", STATE / "secrets.yml")


def issue(name: str, *, ca: str = "", extension: str = "") -> None:
    """Creates NAME.key and NAME.crt unless they exist. Without `ca`, the certificate is a CA's."""
    if (STATE / f"{name}.crt").exists():
        return
    argv = ["openssl", "req", "-x509", "-noenc", "-days", "365", "-subj", f"/CN={name}"]
    argv += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    argv += ["-keyout", f"{STATE}/{name}.key", "-out", f"{STATE}/{name}.crt"]
    if ca:
        argv += ["-CA", f"{STATE}/{ca}.crt", "-CAkey", f"{STATE}/{ca}.key"]
        argv += ["-addext", "basicConstraints=critical,CA:FALSE", "-addext", extension]
    commands.run(argv)
