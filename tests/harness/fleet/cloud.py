"""Manages what a cloud provides to the hosts of the profile `cloud`: a network and a seed.

The network is a namespace with a bridge for the hosts' private addresses. A host's address in the
fleet is its public address, which the namespace translates one to one. There is no hairpin NAT, so
no host of the cloud reaches a public address of the cloud. The namespace has no default route.
"""

import ipaddress
import json
from pathlib import Path

from tests.harness.fleet import commands, network, profiles, router
from tests.harness.fleet.fleets import Fleet, Host

BRIDGE = "lan"
MTU = 1460
USER = "ubuntu"

RULES = """
flush ruleset
table ip cloud {{
    chain input {{
        type filter hook input priority filter; policy drop;
    }}
    chain forward {{
        type filter hook forward priority filter; policy drop;
        iifname "lan" accept
        ct state established,related accept
        ct status dnat accept
    }}
    chain inbound {{
        type nat hook prerouting priority dstnat;
        iifname "wan" ip daddr {public} dnat prefix to {private}
    }}
    chain outbound {{
        type nat hook postrouting priority srcnat;
        oifname "wan" ip saddr {private} snat prefix to {public}
    }}
}}
"""


def namespace(fleet: str) -> str:
    return f"warren-{fleet}-cloud"


def private_subnet(fleet: Fleet) -> ipaddress.IPv4Network:
    """Returns a subnet of 172.24.0.0/13 that differs between fleets with nearby subnets."""
    _, second, third, _ = ipaddress.IPv4Network(fleet.subnet).network_address.packed
    return ipaddress.IPv4Network(f"172.{24 + second % 8}.{third}.0/24")


def private_address(fleet: Fleet, host: Host) -> str:
    return str(private_subnet(fleet)[ipaddress.IPv4Address(host.address).packed[-1]])


def create(fleet: Fleet) -> None:
    """Creates whatever is missing of the network, if the fleet has hosts of this profile."""
    hosts = [host for host in fleet.hosts if host.profile == profiles.CLOUD]
    if not hosts:
        return
    name, private = namespace(fleet.name), private_subnet(fleet)
    network.refuse_overlap(fleet, private)
    outside = str(ipaddress.IPv4Network(fleet.subnet)[253])
    router.attach(name, "wan", fleet, outside)
    inside = ["ip", "netns", "exec", name]
    if not network.exists(BRIDGE, ("-n", name)):
        # Without an address of its own, a bridge takes one from its ports, which come and go.
        bridge = [BRIDGE, "address", "02:00:00:00:00:01", "type", "bridge"]
        commands.run([*inside, "ip", "link", "add", *bridge])
    settings = [
        f"link set {BRIDGE} mtu {MTU} up",
        f"address replace {private[1]}/24 dev {BRIDGE}",
        *(f"address replace {host.address}/32 dev wan" for host in hosts),
    ]
    commands.run([*inside, "ip", "-batch", "-"], text_in="\n".join(settings))
    rules = RULES.format(public=fleet.subnet, private=private)
    commands.run([*inside, "nft", "-f", "-"], text_in=rules)
    commands.run([*inside, "sysctl", "net.ipv4.ip_forward=1"])
    # The namespace drops these packets. They would otherwise leave by this machine's default route.
    commands.run(["ip", "route", "replace", str(private), "via", outside])


def remove(fleet: str) -> None:
    router.remove_namespace(namespace(fleet))


def write_seed(fleet: Fleet, host: Host, root: Path) -> None:
    """Writes the NoCloud seed from which cloud-init configures the host at its first boot."""
    gateway = str(private_subnet(fleet)[1])
    interface = {
        "addresses": [f"{private_address(fleet, host)}/24"],
        "routes": [{"to": "default", "via": gateway}],
        "mtu": MTU,
        "link-local": [],
        "accept-ra": False,
    }
    user = {
        "name": USER,
        "shell": "/bin/bash",
        "sudo": "ALL=(ALL) NOPASSWD:ALL",
        "ssh_authorized_keys": [fleet.key.with_suffix(".pub").read_text(encoding="ascii").strip()],
    }
    settings = {
        "users": [user],
        "manage_etc_hosts": True,
        "ssh_deletekeys": False,  # the fleet's known_hosts already has the key
        "apt": {"preserve_sources_list": True},
        "runcmd": [["systemd-run", "--unit=hold-dpkg-lock", "/usr/local/sbin/hold-dpkg-lock"]],
    }
    files = {
        "meta-data": json.dumps({"instance-id": host.machine, "local-hostname": host.name}),
        "network-config": json.dumps({"version": 2, "ethernets": {"host0": interface}}),
        "user-data": f"#cloud-config\n{json.dumps(settings)}",
    }
    seed = root / "var/lib/cloud/seed/nocloud"
    seed.mkdir(parents=True)
    for name, text in files.items():
        (seed / name).write_text(f"{text}\n", encoding="ascii")
