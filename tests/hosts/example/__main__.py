"""Implements `make example`, `make example-down` and `make example-bench`."""

import argparse
import contextlib
import shutil
import sys
import time
from collections.abc import Iterator

from tests.harness.fleet import mounts
from tests.harness.fleet.errors import FleetError
from tests.hosts.example import builder, cluster, network
from tests.hosts.example.network import EDGE, HOME, PARTNERS_SITE, SITE

NEXT = f"""
To continue, load the settings for this cluster:  . inventory/hardened-hello/.state/env
  Release a new version:   make -C examples/hardened-hello build release VERSION=1.0.1
  Return to this one:      make -C examples/hardened-hello rollback
  Request the site:        $CURL -i https://{SITE}/
  Measure it:              make example-bench

examples/hardened-hello/README.md explains the example. To remove it, run make example-down."""


def up() -> None:
    print("Creating the example on this machine. The first run takes about ten minutes.\n")
    with step("build the offline bundle"):
        cluster.run("ansible-playbook", "bundle.yml")
    with step(f"boot m1 (public, {EDGE.address}) and w1 (behind NAT, {HOME.address})"):
        network.up()
        cluster.write_inventory()
    with step("site.yml: create the cluster"):
        cluster.run("ansible-playbook", "-i", cluster.INVENTORY, "site.yml")
    with step("issue certificates from private CAs"):
        cluster.create_secrets()
    with step("create a Debian image for the build"):
        builder.create_base_image()
    with step("make test: install Rust; run cargo fmt, clippy and the tests"):
        cluster.run(*cluster.make("test"))
    with step("make build: cross-compile for amd64 and arm64"):
        cluster.run(*cluster.make("build"))
    with step("make release: push, plan, deploy and verify from outside"):
        cluster.run(*cluster.make("release"))
    show_result()
    print(NEXT)


def show_result() -> None:
    curl = (*cluster.CURL, "--silent", "--show-error")
    status = (*curl, "--output", "/dev/null", "--write-out", "%{http_code}\n")
    partners = f"https://{PARTNERS_SITE}/"
    for title, argv in {
        "warren node ls": ("warren", "node", "ls"),
        "warren service ps hello": ("warren", "service", "ps", "hello"),
        f"curl -i https://{SITE}/": (*curl, "--include", f"https://{SITE}/"),
        f"curl {partners}    # the status without a client certificate": (*status, partners),
        f"curl --cert partner.crt --key partner.key {partners}": (
            *curl,
            *cluster.PARTNER,
            partners,
        ),
    }.items():
        print(f"\n$ {title}\n{cluster.run(*argv)}", end="")


def down() -> None:
    with step("remove the hosts and networks"):
        network.down()
    with step("remove the inventory, the certificates and the build cache"):
        shutil.rmtree(cluster.INVENTORY, ignore_errors=True)
        mounts.remove_tree(builder.STORAGE)


@contextlib.contextmanager
def step(title: str) -> Iterator[None]:
    print(f"{title:<68}", end="", flush=True)
    started = time.monotonic()
    try:
        yield
    except FleetError:
        print("failed\n", flush=True)
        raise
    print(f"{time.monotonic() - started:4.0f} s", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.hosts.example", description=__doc__)
    parser.add_argument("verb", choices=("up", "down"))
    options = parser.parse_args()
    try:
        {"up": up, "down": down}[options.verb]()
    except FleetError as error:
        print(error, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
