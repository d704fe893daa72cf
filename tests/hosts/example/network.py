"""Builds the example's two networks, with a NAT router between them and a visitor outside.

visitor .200 ─┬─ "internet" 10.62.0.0/24 ─ .254 router .254 ─ home 10.63.0.0/24 ─ w1 .21
      m1 .11 ─┘

Each network is a fleet. The router and the visitor are network namespaces. This machine has an
address in both networks and forwards nothing between them.
"""

import shutil
import sys
from pathlib import Path

from tests.harness.fleet import commands, fleets, router
from tests.harness.fleet.fleets import Fleet

PUBLIC = fleets.extend(Fleet(name="example", subnet="10.62.0.0/24", hosts=()), ["m1"], None)
PRIVATE = fleets.extend(Fleet(name="example-home", subnet="10.63.0.0/24", hosts=()), ["w1"], None)
(EDGE,), (HOME,) = PUBLIC.hosts, PRIVATE.hosts
ROUTER, ROUTER_PUBLIC = router.Router(PRIVATE.name).namespace, router.address_in(PUBLIC.subnet)
VISITOR, VISITOR_ADDRESS = "warren-example-visitor", "10.62.0.200"
SITE, PARTNERS_SITE = "hello.example", "partners.hello.example"

# `ip netns exec` mounts the files of this directory over those in /etc.
VISITOR_ETC = Path("/etc/netns") / VISITOR


def up() -> None:
    """Creates whatever is missing, and boots the hosts."""
    _fleet("up", PUBLIC, "--subnet", PUBLIC.subnet, "--names", EDGE.name)
    behind_nat = ("--behind-nat", PUBLIC.name)
    _fleet("up", PRIVATE, "--subnet", PRIVATE.subnet, "--names", HOME.name, *behind_nat)

    router.attach(VISITOR, "eth", PUBLIC, VISITOR_ADDRESS)
    # With this route, a scan also tests the router's filter, as a neighbor at the provider could.
    commands.run(["ip", "-n", VISITOR, "route", "replace", PRIVATE.subnet, "via", ROUTER_PUBLIC])
    VISITOR_ETC.mkdir(parents=True, exist_ok=True)
    (VISITOR_ETC / "hosts").write_text(f"{EDGE.address} {SITE} {PARTNERS_SITE}\n")


def down() -> None:
    router.remove_namespace(VISITOR)
    shutil.rmtree(VISITOR_ETC, ignore_errors=True)
    for fleet in PUBLIC, PRIVATE:
        _fleet("down", fleet)


def inside(namespace: str) -> list[str]:
    """Returns the prefix of a command that runs in the router's or the visitor's network."""
    return ["ip", "netns", "exec", namespace]


def _fleet(verb: str, fleet: Fleet, *options: str) -> None:
    argv = [sys.executable, "-m", "tests.fleet", verb, "--name", fleet.name, *options]
    commands.run(argv, label=f"fleet {fleet.name}")
