# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans Warren's rules in a firewall that consists of plain iptables or nftables rules.

A rule goes right before the policy or the catch-all rule that would deny its traffic, so the
administrator's other rules keep their effect. It also goes into the file from which the host loads
its firewall, so that no reload is ever without it. Without such a file, or against a rule that
names the traffic, Warren changes nothing and reports the commands.
"""

from __future__ import annotations

import contextlib
import glob
import json
import re
import sys
from collections.abc import Iterable, Iterator
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any, NamedTuple

from ansible_collections.warren.core.plugins.module_utils.firewall import (
    docker_forwarding,
    iptables_rules,
    needed_traffic,
    nftables_rules,
    ufw,
)
from ansible_collections.warren.core.plugins.module_utils.firewall import firewall_plans as plans
from ansible_collections.warren.core.plugins.module_utils.firewall import packet_rules as rules
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    File,
    Needs,
    Step,
)
from ansible_collections.warren.core.plugins.module_utils.firewall.packet_rules import (
    Block,
    Table,
    Traffic,
)
from ansible_collections.warren.core.plugins.module_utils.host.programs import output

SAVED_RULES = {
    Path("/etc/iptables/rules.v4"): ("iptables", "netfilter-persistent"),
    Path("/etc/iptables/rules.v6"): ("ip6tables", "netfilter-persistent"),
    Path("/etc/sysconfig/iptables"): ("iptables", "iptables"),
    Path("/etc/sysconfig/ip6tables"): ("ip6tables", "ip6tables"),
    Path("/etc/sysconfig/nftables.conf"): ("nft", "nftables"),
    Path("/etc/nftables.conf"): ("nft", "nftables"),
}
"""The files of saved rules, with the program that reads each and the service that loads it."""
NODE_FILE = Path("/var/lib/warren/node.json")
_FAMILIES = {"4": ("ip", "inet"), "6": ("ip6", "inet")}
_OWN_COMMENT = re.compile(rf'"({rules.COMMENT}[^"]*)"')


class Saved(NamedTuple):
    path: Path
    text: str
    program: str
    is_used: bool = True
    """True if the host loads the file at boot, and Warren can edit it."""
    included: str = ""
    """The text of the files that it includes."""

    @property
    def statements(self) -> str:
        return re.sub("#.*", "", f"{self.text}\n{self.included}")


class Gap(NamedTuple):
    """Traffic that a loaded table blocks."""

    program: str
    table: Table
    block: Block
    traffic: Traffic
    addition: tuple[str, ...]
    """The command that adds the rule, without Warren's comment."""
    obstacle: str
    """Why Warren cannot add the rule, or empty if it can."""

    @property
    def place(self) -> tuple[str, ...]:
        """Identifies the chain, which gets all rules or none: their numbers are in sequence."""
        return (self.program, self.table.family, self.table.name, self.block.chain)


def is_on() -> bool:
    used = (each for each in _saved() if each.is_used)
    has_saved = any(each.program != "nft" or _filter_tables(each) for each in used)
    return has_saved or any(rules.can_deny(table) for _tool, table in _tables(_listings()))


def has_own_rules() -> bool:
    return bool(load().removals(Needs()))


def load() -> PacketFilters:
    listings = _listings()
    return PacketFilters(
        tables=_tables(listings),
        listings=listings,
        saved=_saved(),
        routes=plans.read(Path("/proc/thread-self/net/route")),
        has_ipv6=bool(re.search("^[23]", plans.read(Path("/proc/thread-self/net/if_inet6")), re.M)),
        is_node=NODE_FILE.exists(),
        has_ufw=ufw.is_on(),
        has_docker=docker_forwarding.is_on(),
    )


class PacketFilters(NamedTuple):
    tables: list[tuple[str, Table]]
    """The loaded tables, each with the program that changes it."""
    listings: dict[str, str]
    """The output of iptables-save, by program."""
    saved: list[Saved]
    routes: str = ""
    has_ipv6: bool = False
    is_node: bool = False
    has_ufw: bool = False
    has_docker: bool = False

    def refusals(self, needs: Needs, *, is_managed: bool) -> list[str]:
        """Describes what would keep a new node from working. A node must stay upgradable."""
        gaps = self.gaps(needs)
        fatal = (gap for gap in gaps if gap.traffic.packets["version"] == ("4",))
        stuck = {
            gap.place for gap in fatal if gap.block.is_certain and (gap.obstacle or not is_managed)
        }
        found = describe(gap for gap in gaps if gap.place in stuck)
        found = found or self._unloaded() or ([] if is_managed else self._unsaved(needs))
        return [] if self.is_node else found

    def missing_commands(self, needs: Needs) -> list[str]:
        commands = [str(Command(gap.addition)) for gap in self.gaps(needs)]
        return commands or self._unloaded() or self._unsaved(needs)

    def conflicts(self, needs: Needs) -> list[str]:
        gaps = self.gaps(needs)
        stuck = {gap.place for gap in gaps if gap.obstacle}
        return describe(gap for gap in gaps if gap.place in stuck) + self._unloaded()

    def additions(self, needs: Needs) -> list[Step]:
        gaps = self.gaps(needs)
        stuck = {gap.place for gap in gaps if gap.obstacle}
        gaps = [gap for gap in gaps if gap.place not in stuck]
        texts = ((each, self._completed(each, needs, gaps)) for each in self.saved if each.is_used)
        files = (File(each.path, text) for each, text in texts if text != each.text)
        return [*map(_commented, gaps), *files]

    def removals(self, needs: Needs) -> list[Step]:
        kept = needs._replace(
            ports=(*needs.ports, *needs.kept_ports),
            outgoing_ports=(*needs.outgoing_ports, *(port for port, _protocol in needs.kept_ports)),
        )
        needed = {traffic.comment for traffic in needed_traffic.required(kept)}

        def unneeded(text: str) -> set[str]:
            return set(_OWN_COMMENT.findall(text)) - needed

        steps: list[Step] = [
            Command((program, "--wait", *arguments))
            for program, text in self.listings.items()
            for arguments in iptables_rules.deletions(text, unneeded(text))
        ]
        steps += (
            Command(("nft", f"delete rule {table.family} {table.name} {name} handle {rule.handle}"))
            for program, table in self.tables
            for name, chain in table.chains.items()
            for rule in chain
            if program == "nft" and unneeded(f'"{rule.comment}"')
        )
        for saved in (each for each in self.saved if unneeded(each.text)):
            lines = (line for line in saved.text.split("\n") if not unneeded(line))
            steps.append(File(saved.path, "\n".join(lines)))
        return steps

    def gaps(self, needs: Needs) -> list[Gap]:
        found = []
        for program, loaded in self.tables:
            table = loaded._replace(chains={name: [*each] for name, each in loaded.chains.items()})
            for traffic, block in self._blocks(table, needs):
                is_dockers = (program, block.chain, block.is_policy) == (
                    "iptables",
                    "FORWARD",
                    True,
                )
                if self.has_docker and is_dockers:
                    continue
                is_ufws = self._is_ufws(table, block)
                addition = _ufw(traffic) if is_ufws else _addition(program, table, block, traffic)
                obstacle = self._obstacle(program, table, block, traffic)
                found.append(Gap(program, table, block, traffic, addition, obstacle))
                table.chains[block.chain].insert(block.position, rules.accepting_rule(traffic))
        return found

    def _blocks(self, table: Table, needs: Needs) -> Iterator[tuple[Traffic, Block]]:
        """Finds the blocks one by one, so that the caller can change the table in between."""
        if table.name == "firewalld" or "INPUT_ZONES" in table.chains:
            return
        for traffic in needed_traffic.required(needs, _uplink(self.routes, needs.address)):
            version = str(traffic.packets["version"][0])
            if table.family not in _FAMILIES[version] or (version == "6" and not self.has_ipv6):
                continue
            for chain in (name for name, hook in table.hooks.items() if hook == traffic.hook):
                block = rules.find_block(table, chain, traffic)
                if not block or (self._is_ufws(table, block) and traffic.hook != "output"):
                    continue
                # The rules of a working node may admit just the hosts that need it.
                if block.is_certain or not (self.is_node and traffic.named_by):
                    yield traffic, block

    def _is_ufws(self, table: Table, block: Block) -> bool:
        is_its_table = self.has_ufw and any(name.startswith("ufw") for name in table.chains)
        return is_its_table and (block.is_policy or block.chain.startswith("ufw"))

    def _obstacle(self, program: str, table: Table, block: Block, traffic: Traffic) -> str:
        if self._is_ufws(table, block):
            return "Warren does not manage ufw's rules for outgoing traffic"
        earlier = table.chains[block.chain][: block.position]
        needs_top = program == "nft" and len(earlier) < len(table.chains[block.chain])
        if not _may_override(block, traffic) or (needs_top and rules.has_exclusions(earlier)):
            return "Warren does not override rules for certain addresses, ports or interfaces"
        used = (each for each in self.saved if each.is_used and each.program == program)
        if not any(_defines(each, table, block, traffic) for each in used):
            return "Warren does not know the file from which the host loads these rules"
        return ""

    def _completed(self, saved: Saved, needs: Needs, gaps: list[Gap]) -> str:
        """Returns the text of the file with the rules that it lacks."""
        text = saved.text
        if saved.program == "nft":
            own = (gap for gap in gaps if gap.program == "nft")
            lines = [line for line in map(_saved_addition, own) if line not in text]
            return "\n".join((text.removesuffix("\n"), *lines, "")) if lines else text
        family = _family(saved.program)
        for position, table in enumerate(iptables_rules.parse(text, family)):
            table.chains.update(iptables_rules.parse(text, family)[position].chains)
            for traffic, block in self._blocks(table, needs):
                if _may_override(block, traffic) and not self._is_ufws(table, block):
                    text = iptables_rules.with_rule(text, table, block, traffic)
                    table.chains.update(iptables_rules.parse(text, family)[position].chains)
        return text

    def _unsaved(self, needs: Needs) -> list[str]:
        return [
            f"the rules in {each.path} will block traffic that Warren needs at the next boot: "
            "save the current rules"
            for each in self.saved
            if each.is_used and self._completed(each, needs, []) != each.text
        ]

    def _unloaded(self) -> list[str]:
        """Reports the tables of the next boot that Warren cannot examine: it reads loaded ones."""
        loaded = {(table.family, table.name) for _program, table in self.tables}
        return [
            f"table {family} {name} in {each.path} is not loaded, and may block traffic that "
            "Warren needs at the next boot: run systemctl restart nftables, or disable that service"
            for each in self.saved
            if each.is_used and each.program == "nft"
            for family, name in _filter_tables(each)
            if (family, name) not in loaded
        ]


def describe(gaps: Iterable[Gap]) -> list[str]:
    """Returns one message for each table, with the commands that let the traffic pass."""
    by_table: dict[tuple[str, ...], list[Gap]] = {}
    for gap in gaps:
        by_table.setdefault(gap.place[:-1], []).append(gap)
    messages = []
    for (program, family, table), own in by_table.items():
        chains = dict.fromkeys(f"chain {family} {table} {gap.block.chain}" for gap in own)
        verb = "blocks" if any(gap.block.is_certain for gap in own) else "may block"
        obstacles = dict.fromkeys(f"{gap.obstacle}. " for gap in own if gap.obstacle)
        commands = " && ".join(str(Command(gap.addition)) for gap in own)
        messages.append(
            f"{program} {verb} traffic that Warren needs, in {', '.join(chains)}. "
            f"{''.join(obstacles)}Add these rules, also to the firewall's saved configuration, or "
            f"set warren_preflight_foreign_firewalls to warn. Run: {commands}"
        )
    return messages


def _may_override(block: Block, traffic: Traffic) -> bool:
    """Returns True also for the host's packets to itself, which no rule means to deny."""
    return block.is_general or "lo" in traffic.allowed.values()


def _defines(saved: Saved, table: Table, block: Block, traffic: Traffic) -> bool:
    """Returns True if the file is the origin of the block."""
    if saved.program == "nft":
        name, chain = re.escape(table.name), re.escape(block.chain)
        patterns = (rf"\btable\s+(\w+\s+)?{name}\s", rf"\bchain\s+(\w+\s+{name}\s+)?{chain}\b")
        return all(re.search(pattern, saved.statements) for pattern in patterns)
    text = "\n".join(line for line in saved.text.split("\n") if rules.COMMENT not in line)
    return any(
        each.name == table.name and rules.find_block(each, traffic.hook.upper(), traffic)
        for each in iptables_rules.parse(text, table.family)
    )


def _filter_tables(saved: Saved) -> list[tuple[str, str]]:
    """Returns the family and name of each table in a file of nft that may deny traffic."""
    if not re.search(r"\b(drop|reject)\b", saved.statements):
        return []
    found = (
        re.match(r"(?:(ip6?|inet)\s+)?([\w./-]+)\s*(?:[{;]|$)", definition, re.M)
        for definition in re.split(r"\btable\s+", saved.statements)[1:]
        if re.search(r"\bhook\s+(input|forward|output)\b", definition)
    )
    return list(dict.fromkeys((each[1] or "ip", each[2]) for each in found if each))


def _addition(program: str, table: Table, block: Block, traffic: Traffic) -> tuple[str, ...]:
    following = table.chains[block.chain][block.position :]
    if program == "nft":
        chain = f"rule {table.family} {table.name} {block.chain}"
        place = f"insert {chain} position {following[0].handle}" if following else f"add {chain}"
        return ("nft", f"{place} {nftables_rules.specification(traffic)}")
    where = ("-I", block.chain, str(block.position + 1)) if following else ("-A", block.chain)
    other = ("-t", table.name) if table.name != "filter" else ()
    return (program, *other, *where, *iptables_rules.specification(traffic))


def _commented(gap: Gap) -> Command:
    program, *arguments = gap.addition
    if program == "nft":
        return Command((program, f'{arguments[0]} comment "{gap.traffic.comment}"'))
    comment = ("-m", "comment", "--comment", gap.traffic.comment)
    return Command((program, "--wait", *arguments, *comment))


def _saved_addition(gap: Gap) -> str:
    """Returns a line that loads even if the chain is gone, because nft would reject the file."""
    table = f"{gap.table.family} {gap.table.name}"
    chain = f"{table} {gap.block.chain}"
    rule = re.sub(r" position \d+", "", _commented(gap).argv[1], count=1)
    return f"add table {table}; add chain {chain}; {rule}"


def _ufw(traffic: Traffic) -> tuple[str, ...]:
    words = {"oifname": "on", "daddr": "to", "protocol": "proto", "dport": "port"}
    allowed = {"daddr": "any", **traffic.allowed}
    pairs = ((word, allowed[field]) for field, word in words.items() if field in allowed)
    return ("ufw", "allow", "out", *(word for pair in pairs for word in pair))


def _uplink(routes: str, address: str) -> str:
    """Returns the interface of the most specific route to the host's own network."""
    own = 0
    with contextlib.suppress(ValueError):
        own = int.from_bytes(IPv4Address(address).packed, sys.byteorder)
    rows = (line.split() for line in routes.splitlines()[1:])
    matching = [row for row in rows if own & int(row[7], 16) == int(row[1], 16)]
    return max(matching, key=lambda row: int(row[7], 16))[0] if matching else "eth0"


def _family(program: str) -> str:
    return "ip6" if program.startswith("ip6") else "ip"


def _listings() -> dict[str, str]:
    """Reads both backends, which filter independently. Unlike `-S`, this creates no table."""
    other = "nft" if "legacy" in output(["iptables", "--version"]) else "legacy"
    programs = (
        name + backend for name in ("iptables", "ip6tables") for backend in ("", f"-{other}")
    )
    return {program: output([f"{program}-save"]) for program in programs}


def _tables(listings: dict[str, str]) -> list[tuple[str, Table]]:
    found = [
        (program, table)
        for program, text in listings.items()
        for table in iptables_rules.parse(text, _family(program))
    ]
    # nft cannot show the extensions in the rules of iptables-nft.
    shown = {
        (table.family, table.name, chain)
        for program, table in found
        for chain in table.hooks
        if program.endswith("-nft") or f"{program}-legacy" in listings
    }
    chains = (each["chain"] for each in _nft("chains") if "chain" in each)
    for family, name in dict.fromkeys(
        (chain["family"], chain["table"])
        for chain in chains
        if nftables_rules.is_filter(chain) and not re.fullmatch(r"warren(_\w+)?", chain["table"])
        if (chain["family"], chain["table"], chain["name"]) not in shown
    ):
        if objects := _nft("table", family, name):
            table = nftables_rules.parse(objects)
            hooks = {
                key: hook for key, hook in table.hooks.items() if (family, name, key) not in shown
            }
            found.append(("nft", table._replace(hooks=hooks)))
    return found


def _nft(*what: str) -> list[dict[str, Any]]:
    with contextlib.suppress(ValueError, KeyError):
        return list(json.loads(output(["nft", "-j", "list", *what]))["nftables"])
    return []


def _saved() -> list[Saved]:
    found: list[Saved] = []
    for path, (program, service) in SAVED_RULES.items():
        if text := plans.read(path):
            is_first = all(each.program != program for each in found)
            # Text that is not UTF-8 could not be written back unchanged.
            is_used = is_first and plans.is_enabled(service) and "\ufffd" not in text
            patterns = re.findall(r'^\s*include\s+"([^"]+)"', text, re.M)
            names = (name for each in patterns for name in glob.glob(str(Path("/etc", each))))  # noqa: PTH207 - the pattern is absolute
            included = "\n".join(plans.read(Path(name)) for name in names if Path(name).is_file())
            found.append(Saved(path.resolve(), text, program, is_used, included))
    return found
