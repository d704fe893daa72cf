# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans the firewalld rules of a node.

A new zone, service or policy takes effect only after a reload, which drops the runtime rules of
other programs. Warren therefore uses existing zones, and changes the runtime and the permanent
configuration separately. The mesh interface and the task networks go into the zone `trusted`,
whose target allows forwarding. A rich rule, which applies only to input, then keeps tasks away from
the host's other ports.

firewalld's rules have no comments, so a file on the host records each one that Warren has added.
"""

from __future__ import annotations

import array
import contextlib
import fcntl
import json
import re
import socket
import struct
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from ansible_collections.warren.core.plugins.module_utils.firewall import firewall_plans as plans
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    File,
    FirewallError,
    Needs,
    Step,
)

RECORD = Path("/etc/warren/firewalld.json")
SETTINGS = Path("/etc/firewalld/firewalld.conf")
SERVICE_DIRECTORIES = (Path("/etc/firewalld/services"), Path("/usr/lib/firewalld/services"))
TRUSTED = "trusted"
KINDS = ("port", "protocol", "rich-rule", "source", "interface")
"""The order in which rules are added, so that no source is trusted before it is restricted."""
PERMANENT, RUNTIME = "permanent", "runtime"
RICH_SERVICE = re.compile(r' service name="(\S+)"')
SIOCGIFCONF = 0x8912
IFREQ = struct.Struct("16s4x4s16x")
ADDRESSES_MAX = 4096

Zones = Mapping[str, Mapping[str, list[str]]]
"""The settings of each zone, such as `{"public": {"port": ["22/tcp"]}}`."""


class Rule(NamedTuple):
    scope: str
    zone: str
    kind: str
    value: str


def is_on() -> bool:
    return plans.is_installed("firewall-cmd") and plans.is_active("firewalld")


def has_own_rules() -> bool:
    return RECORD.exists()


def load() -> Firewalld:
    """Reads the state. Only `removals` is meaningful if firewalld is not running."""
    if not is_on():
        program = "firewall-offline-cmd"
        listing = plans.run(program, "--list-all-zones") if plans.is_installed(program) else ""
        return Firewalld({}, parse_zones(listing), _recorded(), is_running=False)
    runtime = parse_zones(plans.run("firewall-cmd", "--list-all-zones"))
    permanent = parse_zones(plans.run("firewall-cmd", "--permanent", "--list-all-zones"))
    zones = (*runtime.values(), *permanent.values())
    services = {name for zone in zones for name in zone.get("service", ())}
    rich_rules = " ".join(rule for zone in zones for rule in zone.get("rich-rule", ()))
    services.update(RICH_SERVICE.findall(rich_rules))
    strict = re.search(r"^StrictForwardPorts=(yes|true)", plans.read(SETTINGS), re.M | re.I)
    return Firewalld(
        runtime,
        permanent,
        _recorded(),
        default_zone=plans.run("firewall-cmd", "--get-default-zone").strip(),
        interfaces=_interfaces(),
        uplinks=tuple(re.findall(r"^(\S+)\t0{8}\t", plans.read(Path("/proc/net/route")), re.M)),
        services={name: _service_ports(name) for name in services},
        is_strict=bool(strict),
    )


def parse_zones(listing: str) -> Zones:
    """Parses the output of `--list-all-zones`. The names of the settings become singular."""
    zones: dict[str, dict[str, list[str]]] = {}
    zone: dict[str, list[str]] = {}
    for line in filter(str.strip, listing.splitlines()):
        if not line[0].isspace():
            zone = zones.setdefault(line.split()[0], {})
        elif line.split()[0] == "rule":
            zone.setdefault("rich-rule", []).append(line.strip())
        else:
            name, _separator, values = line.strip().partition(":")
            zone[name.removesuffix("s")] = values.split()
    return zones


class Firewalld(NamedTuple):
    runtime: Zones
    permanent: Zones
    recorded: frozenset[Rule] = frozenset()
    is_running: bool = True
    default_zone: str = "public"
    interfaces: Mapping[str, str] = {}
    """The host's interfaces, by their IPv4 addresses."""
    uplinks: tuple[str, ...] = ()
    """The interfaces that have a default route."""
    services: Mapping[str, list[str]] = {}
    """The ports of the services that the zones allow."""
    is_strict: bool = False

    def missing_commands(self, needs: Needs) -> list[str]:
        return [str(self._command("add", rules)) for rules in _batches(self._missing(needs))]

    def conflicts(self, needs: Needs) -> list[str]:
        found = [
            f"firewalld has no zone {zone}: correct warren_firewall_zones"
            for zone in needs.zones
            if zone not in self.runtime
        ]
        for kind, value in _bindings(needs):
            zone = _zone_with(self.permanent, kind, value) or TRUSTED
            if self.runtime.get(zone, {}).get("target") != ["ACCEPT"]:
                found.append(
                    f"{value} belongs to the firewalld zone {zone}, whose target is not ACCEPT, so "
                    "tasks may be unreachable: move it to a zone that accepts forwarded packets"
                )
        if self.is_strict and needs.task_networks:
            found.append(
                "firewalld blocks published ports, because StrictForwardPorts is on in "
                f"{SETTINGS}: turn it off, or allow forwarding to the task network in a policy"
            )
        return found

    def additions(self, needs: Needs) -> list[Step]:
        steps: list[Step] = []
        recorded = set(self.recorded)
        for rules in _batches(self._missing(needs)):
            # A runtime rule is not Warren's if the administrator's permanent one would restore it.
            recorded.update(rule for rule in rules if not self._is_foreign(_permanent(rule)))
            steps += [self._command("add", rules), _record(recorded)]
        return steps

    def removals(self, needs: Needs) -> list[Step]:
        kept = (rule for rule in self.recorded if rule.value in _names(needs.kept_ports))
        unneeded = self.recorded.difference(self._required(needs), kept)
        recorded = set(self.recorded)
        steps: list[Step] = []
        for rules in reversed(_batches(filter(self._has, sorted(unneeded)))):
            recorded.difference_update(rules)
            steps += [self._command("remove", rules), _record(recorded)]
        return [*steps, _record(recorded - unneeded)] if recorded & unneeded else steps

    def _required(self, needs: Needs) -> Iterator[Rule]:
        """Yields the rules that a host without any rules of its own needs."""
        cluster_zones = needs.zones or (
            *self._zones_of_address(needs.address),
            *(self._zones_of_address(needs.public_address) if needs.public_address else ()),
        )
        uplink_zones = () if needs.zones else tuple(map(self._zone_of_interface, self.uplinks))
        found = [
            *((zone, "port", port) for zone in cluster_zones for port in _names(needs.ports)),
            *((zone, "protocol", plans.VRRP) for zone in cluster_zones if needs.vrrp),
            *(
                (zone, "port", port)
                for zone in (*cluster_zones, *uplink_zones)
                for port in _names(needs.edge_ports)
            ),
        ]
        for kind, value in _bindings(needs):
            zone = _zone_with(self.permanent, kind, value)
            if zone and self._is_foreign(Rule(PERMANENT, zone, kind, value)):
                found.append((zone, kind, value))
                continue
            found.append((TRUSTED, kind, value))
            if kind == "source":
                public = (each for each in (*needs.ports, *needs.edge_ports) if each[1] == "tcp")
                ports = _names(((53, "udp"), (53, "tcp"), *public))
                found += [(TRUSTED, "port", port) for port in ports]
                rule = f'rule priority="32767" family="ipv4" source address="{value}" reject'
                found.append((TRUSTED, "rich-rule", rule))
        for each in dict.fromkeys(found):
            if each[0] in self.runtime:
                yield from (Rule(PERMANENT, *each), Rule(RUNTIME, *each))

    def _missing(self, needs: Needs) -> Iterator[Rule]:
        for rule in self._required(needs):
            if not self._has(rule) and not (rule.kind == "port" and self._allows_port(rule)):
                yield rule

    def _allows_port(self, rule: Rule) -> bool:
        """Returns True if the administrator has opened the port, even if only to some sources."""
        zones = self._zones(rule.scope)
        own = zones.get(rule.zone, {})
        ports = self._ports(own)
        if rule.zone != TRUSTED:
            if own.get("target") == ["ACCEPT"]:
                return True
            ports += self._rich_ports(own)
            for name, zone in zones.items():
                ports += self._ports(zone) if name != TRUSTED and zone.get("source") else []
        number, protocol = rule.value.split("/")
        return any(
            each.endswith(f"/{protocol}") and plans.has_port(each.split("/")[0], int(number))
            for each in ports
        )

    def _ports(self, zone: Mapping[str, list[str]]) -> list[str]:
        services = (self.services.get(name, ()) for name in zone.get("service", ()))
        return [*zone.get("port", ()), *(port for ports in services for port in ports)]

    def _rich_ports(self, zone: Mapping[str, list[str]]) -> list[str]:
        accepting = "\n".join(rule for rule in zone.get("rich-rule", ()) if " accept" in rule)
        ports = re.findall(r' port port="(\S+)" protocol="(\w+)"', accepting)
        services = RICH_SERVICE.findall(accepting)
        return self._ports({"port": ["/".join(port) for port in ports], "service": services})

    def _zones_of_address(self, address: str) -> tuple[str, ...]:
        """Returns the zone of the address's interface, and zones that list its network.

        An address that NAT translates is on no interface, and its packets arrive on an uplink.
        """
        by_source = (
            name
            for name, zone in self.runtime.items()
            if any(plans.contains(source, address) for source in zone.get("source", ()))
        )
        links = [self.interfaces[address]] if address in self.interfaces else self.uplinks or [""]
        return (*map(self._zone_of_interface, links), *by_source)

    def _zone_of_interface(self, interface: str) -> str:
        return _zone_with(self.runtime, "interface", interface) or self.default_zone

    def _zones(self, scope: str) -> Zones:
        return self.permanent if scope == PERMANENT else self.runtime

    def _has(self, rule: Rule) -> bool:
        return rule.value in self._zones(rule.scope).get(rule.zone, {}).get(rule.kind, ())

    def _is_foreign(self, rule: Rule) -> bool:
        return self._has(rule) and rule not in self.recorded

    def _command(self, verb: str, rules: list[Rule]) -> Command:
        scope, zone, kind, _value = rules[0]
        program = ["firewall-cmd", *(["--permanent"] if scope == PERMANENT else [])]
        # NetworkManager may have put the mesh interface into the default zone.
        verb = "change" if (verb, scope, kind) == ("add", RUNTIME, "interface") else verb
        options = [f"--zone={zone}", *(f"--{verb}-{kind}={rule.value}" for rule in rules)]
        return Command((*(program if self.is_running else ["firewall-offline-cmd"]), *options))


def _bindings(needs: Needs) -> list[tuple[str, str]]:
    mesh = [("interface", needs.mesh_interface)] if needs.mesh_network else []
    border = [("interface", needs.border_interface)] if needs.border_interface else []
    return [*mesh, *border, *(("source", network) for network in needs.task_networks)]


def _zone_with(zones: Zones, kind: str, value: str) -> str:
    return next((name for name, zone in zones.items() if value in zone.get(kind, ())), "")


def _names(ports: Iterable[tuple[int, str]]) -> list[str]:
    return [f"{port}/{protocol}" for port, protocol in ports]


def _permanent(rule: Rule) -> Rule:
    return rule._replace(scope=PERMANENT)


def _batches(rules: Iterable[Rule]) -> list[list[Rule]]:
    """Groups the rules that one command can change, because firewall-cmd starts slowly."""
    batches: dict[tuple[int, str, str], list[Rule]] = {}
    for rule in rules:
        batches.setdefault((KINDS.index(rule.kind), rule.zone, rule.scope), []).append(rule)
    return [batches[key] for key in sorted(batches)]


def _record(rules: Iterable[Rule]) -> File:
    entries = [rule._asdict() for rule in sorted(rules)]
    return File(RECORD, json.dumps(entries, indent=2) + "\n" if entries else "", is_internal=True)


def _recorded() -> frozenset[Rule]:
    try:
        return frozenset(Rule(**entry) for entry in json.loads(plans.read(RECORD) or "[]"))
    except (TypeError, ValueError) as error:
        raise FirewallError(
            f"{RECORD} is damaged ({error}): delete it, and Warren will treat the existing "
            "firewalld rules as yours"
        ) from error


def _interfaces() -> dict[str, str]:
    """Returns the interfaces by address. A host may not have the `ip` program."""
    entries = array.array("B", bytes(IFREQ.size * ADDRESSES_MAX))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as channel:
        request = struct.pack("iP", len(entries), entries.buffer_info()[0])
        size = struct.unpack("iP", fcntl.ioctl(channel, SIOCGIFCONF, request))[0]
    return {
        socket.inet_ntoa(address): label.partition(b"\0")[0].decode().partition(":")[0]
        for label, address in IFREQ.iter_unpack(entries[:size])
    }


def _service_ports(name: str) -> list[str]:
    for directory in SERVICE_DIRECTORIES:
        with contextlib.suppress(OSError, ElementTree.ParseError):
            ports = ElementTree.parse(directory / f"{name}.xml").findall("port")
            return [f"{port.get('port')}/{port.get('protocol')}" for port in ports]
    return []
