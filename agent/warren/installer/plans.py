"""Decides what `warren init` adds to an inventory: hosts, their roles and variables.

A plan only ever adds. A request that contradicts the inventory is refused, because the inventory
belongs to the user.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from warren.installer import networks
from warren.installer.probes import Machine
from warren.installer.targets import Target, is_address
from warren.model.errors import InvalidInput

MANAGERS, WORKERS, EDGES = "warren_managers", "warren_workers", "warren_edges"
GROUPS = (WORKERS, MANAGERS, EDGES)
LABEL = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
_RESERVED = ("localhost", "all", "ungrouped")
"""The names that mean something else to Ansible."""
_ADDRESSES = ("warren_advertise_address", "warren_public_address")

Variables = Mapping[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class Inventory:
    """What an inventory contains, as Ansible reads it."""

    hosts: Mapping[str, Variables] = field(default_factory=dict)
    """All hosts, including those that are not nodes."""
    groups: Mapping[str, Sequence[str]] = field(default_factory=lambda: dict.fromkeys(GROUPS, ()))
    inherited: Variables = field(default_factory=dict)
    """The variables that a new worker would get from its groups."""

    @property
    def nodes(self) -> list[str]:
        """The managers, followed by the other workers."""
        return list(dict.fromkeys([*self.groups[MANAGERS], *self.groups[WORKERS]]))

    @property
    def settings(self) -> Variables:
        """The variables of the cluster. Warren's are taken from the first manager."""
        first = self.hosts[self.nodes[0]] if self.nodes else {}
        return {**self.inherited, **{k: v for k, v in first.items() if k.startswith("warren_")}}


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """What the user asked for on the command line."""

    targets: Sequence[Target] = field(default_factory=list)
    managers: int | None = None
    edges: Sequence[Target] | None = None
    identity: str = ""
    variables: Variables = field(default_factory=dict)
    replaces: Sequence[str] = ()
    """The nodes of a backup. The new hosts get their names, because volumes follow the name."""

    def __bool__(self) -> bool:
        return self != Request()


@dataclass(frozen=True, slots=True, kw_only=True)
class Additions:
    """What an inventory gains."""

    groups: Mapping[str, Mapping[str, Variables | None]]
    """The new members of each group that gains some. A new host's variables are under WORKERS."""
    variables: Variables

    def __bool__(self) -> bool:
        return bool(self.groups or self.variables)


def new_targets(inventory: Inventory, request: Request) -> list[Target]:
    """Returns the hosts of the request that the inventory does not have."""
    return [each for each in dict.fromkeys(request.targets) if not _find(each, inventory.hosts)]


def plan(inventory: Inventory, request: Request, machines: Sequence[Machine]) -> Additions:
    """Returns the additions for a request. `machines` describes its `new_targets`."""
    hosts = dict(inventory.hosts)
    names = {each: _find(each, hosts) for each in request.targets}
    for target, name in names.items():
        user = hosts.get(name, {}).get("ansible_user")
        if user and target.user not in ("", user):
            raise InvalidInput(
                f"{target}: the inventory logs in to {name} as {user}: edit ansible_user there, or "
                "leave out the user"
            )
    shared = {**inventory.inherited, **request.variables}
    vacant = _vacant(request.replaces, machines)
    for machine, address in zip(machines, _advertised(inventory, shared, machines), strict=True):
        # The host may be there already, under another of its names.
        same = Target(host=machine.address or machine.target.host, port=machine.target.port)
        name = names[machine.target] = _find(same, hosts) or _node_name(machine, hosts)
        if vacant and name not in (*request.replaces, *hosts):
            name = names[machine.target] = vacant.pop(0)
        hosts.setdefault(name, _host_variables(machine, request.identity, address, shared))
    joining = [name for name in dict.fromkeys(names.values()) if name not in inventory.nodes]
    if joining:
        _require_shared_settings(inventory)
    candidates = [*joining, *inventory.nodes]
    edges = _edges(inventory, request, joining, {name: hosts[name] for name in candidates}, names)
    groups = {
        WORKERS: {name: None if name in inventory.hosts else hosts[name] for name in joining},
        MANAGERS: dict.fromkeys(_managers(inventory, request.managers, candidates)),
        EDGES: dict.fromkeys(name for name in edges if name not in inventory.groups[EDGES]),
    }
    return Additions(
        groups={group: members for group, members in groups.items() if members},
        variables=new_variables(inventory, request),
    )


def new_variables(inventory: Inventory, request: Request) -> dict[str, Any]:
    """Returns the variables that the inventory lacks. Raises InvalidInput for a conflict."""
    settings = inventory.settings
    for name, value in request.variables.items():
        if settings.get(name, value) != value:
            raise InvalidInput(
                f"the inventory already sets {name} to another value: edit it there, or leave out "
                "the option"
            )
    # Outside a checkout, there is no ansible.cfg with these settings.
    defaults = {"ansible_pipelining": True, "ansible_python_interpreter": "auto_silent"}
    wanted = request.variables if inventory.nodes else {**defaults, **request.variables}
    return {name: value for name, value in wanted.items() if name not in settings}


def _find(target: Target, hosts: Mapping[str, Variables]) -> str:
    """Returns the inventory name of a host, or an empty string."""
    for name, variables in hosts.items():
        known = (name, *map(variables.get, ("ansible_host", *_ADDRESSES)))
        same_port = not target.port or str(target.port) == str(variables.get("ansible_port", 22))
        if same_port and target.host.lower() in (str(each).lower() for each in known):
            return name
    return ""


def _node_name(machine: Machine, hosts: Mapping[str, Variables]) -> str:
    """Names a node after the host on the command line, or after its hostname if that is an IP."""
    host = machine.target.host
    taken = {*_RESERVED, *(_label(name.partition(".")[0]) for name in hosts)}
    taken |= {str(each.get("warren_node_name")) for each in hosts.values()}
    short = (machine.hostname if is_address(host) else host).partition(".")[0]
    for name in map(_label, (short, host, f"node-{len(hosts) + 1}")):
        if LABEL.fullmatch(name) and name not in taken:
            return name
    raise InvalidInput(f"{machine.target}: found no free node name: add it to the inventory")


def _vacant(nodes: Sequence[str], machines: Sequence[Machine]) -> list[str]:
    """Returns the nodes whose names none of the machines would get by itself."""
    own = {_node_name(machine, {}) for machine in machines}
    return [name for name in nodes if name not in own]


def _label(text: str) -> str:
    return re.sub(r"[^a-z0-9]+", "-", text.lower()).strip("-")


def _advertised(inventory: Inventory, shared: Variables, machines: Sequence[Machine]) -> list[str]:
    """Returns the address that each machine advertises, unless group variables decide that."""
    if any(name in shared for name in _ADDRESSES):
        return [machine.address for machine in machines]
    nodes = {name: inventory.hosts[name] for name in inventory.nodes}
    in_use = [
        str(each.get("warren_advertise_address") or each.get("ansible_host", name))
        for name, each in nodes.items()
    ]
    return networks.advertised([(each.address, each.networks) for each in machines], in_use)


def _host_variables(machine: Machine, identity: str, address: str, shared: Variables) -> Variables:
    target = machine.target
    variables = {
        "ansible_host": target.host,
        "ansible_port": target.port,
        "ansible_user": target.user,
        "ansible_become": machine.needs_sudo,
        "ansible_become_method": _become_method(machine, shared),
        "ansible_ssh_private_key_file": identity,
        "warren_advertise_address": address if address != target.host else "",
        "warren_public_address": machine.address if machine.address != address else "",
    }
    return {name: value for name, value in variables.items() if value}


def _become_method(machine: Machine, shared: Variables) -> str:
    method = str(shared.get("ansible_become_method", "sudo"))
    return machine.become_method if method in ("sudo", "ansible.builtin.sudo") else ""


def _require_shared_settings(inventory: Inventory) -> None:
    name = "warren_cluster_name"
    if inventory.settings.get(name) != inventory.inherited.get(name):
        raise InvalidInput(
            f"the inventory sets {name} for a group or host that a new worker would not belong "
            "to: add the host to the inventory yourself, and run warren init without hosts"
        )


def _managers(inventory: Inventory, count: int | None, candidates: Sequence[str]) -> list[str]:
    """Returns the hosts to make managers. An existing cluster gains some only on request."""
    current = inventory.groups[MANAGERS]
    count = count or len(current) or (3 if len(candidates) >= 3 else 1)
    if count < len(current):
        raise InvalidInput(
            f"the inventory has {len(current)} managers: to demote some, edit {MANAGERS} there",
            path="--managers",
        )
    if count > len(candidates):
        raise InvalidInput(
            f"{count} managers need {count} hosts, but the cluster would have {len(candidates)}",
            path="--managers",
        )
    return [name for name in candidates if name not in current][: count - len(current)]


def _edges(
    inventory: Inventory,
    request: Request,
    joining: Collection[str],
    nodes: Mapping[str, Variables],
    names: Mapping[Target, str],
) -> list[str]:
    """Returns the ingress nodes. By default, new hosts are among them if all other nodes are."""
    if request.edges is None:
        return list(joining) if set(inventory.nodes) <= set(inventory.groups[EDGES]) else []
    found = {each: names.get(each) or _find(each, nodes) for each in request.edges}
    for target, name in found.items():
        if not name:
            raise InvalidInput(f"{target} is not one of the cluster's hosts", path="--edge")
    return list(found.values())
