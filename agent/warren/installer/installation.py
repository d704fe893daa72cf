"""Carries out `warren init` or a cluster's restore, from the first connection to the context.

The inventory is written only after the new hosts have passed their probes and the preflight
checks. Until then, and in a dry run, Ansible gets the additions from a temporary file.
"""

import dataclasses
import difflib
import os
import shlex
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

from warren.client import contexts
from warren.installer import clusters, inventories, inventory_text, plans, playbooks, probes
from warren.installer.clusters import DEFAULT_NAME, default_directory
from warren.installer.operations import Operation
from warren.installer.plans import Additions, Inventory, Request
from warren.installer.probes import Login
from warren.model.errors import FailedPrecondition, InvalidInput

_ROLES = {"manager": plans.MANAGERS, "worker": plans.WORKERS, "edge": plans.EDGES}


class Progress(Protocol):
    """Receives the progress of an installation."""

    def phase(self, name: str) -> None:
        """Shows that a phase has begun."""

    def report(self, run: playbooks.Run) -> None:
        """Shows the play and the task."""

    def report_task(self, run: playbooks.Run) -> None:
        """Shows only the task."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Node:
    """A node of the inventory."""

    name: str
    address: str
    roles: list[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """What an installation changed, or would change."""

    nodes: Sequence[Node]
    diff: str
    """The changes to the inventory's files."""
    changes: Mapping[str, Sequence[str]]
    """The hosts that each task changed."""
    notes: Sequence[Any]
    """What the playbook has told the user."""
    command: str
    """The shell command that runs site.yml on the inventory."""
    has_certificates: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Installation:
    """A request, with the cluster and the inventory that it applies to."""

    name: str
    directory: Path
    inventory: Inventory
    request: Request
    ansible: playbooks.Ansible
    operation: Operation

    @property
    def log(self) -> Path:
        """The file with Ansible's output from the latest run."""
        return self.operation.log(self.name)

    @property
    def selection(self) -> str:
        """The option with which `warren init` finds this inventory again."""
        if self.directory == default_directory(self.name):
            return f"--name {self.name}"
        return shlex.join(("--inventory", str(self.directory)))

    def carry_out(self, login: Login, progress: Progress, *, dry_run: bool) -> Outcome:
        """Extends the inventory and runs the playbook. A dry run writes only the log."""
        additions = self._plan(login, progress)
        runner = self.operation.runner(self.ansible, login, self.name)
        with runner as play, tempfile.TemporaryDirectory() as work:
            pending = self._pending(additions, Path(work))
            if additions and not dry_run:
                progress.phase("Check the requirements")
                checks = [*pending, "--check", "--tags", "preflight"]
                play(checks, progress.report_task, "nothing was changed")
            edits = inventories.edits(self.directory, additions)
            diff = "".join(_diff(path, text) for path, text in edits.items())
            if dry_run:
                arguments = [*pending, "--check", "--diff"]
                run = play(arguments, progress.report, "nothing was changed")
            else:
                inventories.write(edits)
                arguments = ["-i", str(self.directory)]
                run = play(arguments, progress.report, "fix it and run the command again")
                contexts.use(self.name)
        asks = ["--ask-become-pass"] if login.sudo_password else []
        settings = {**self.inventory.settings, **additions.variables}
        return Outcome(
            nodes=_nodes(self.inventory, additions),
            diff=diff,
            changes=run.changes,
            notes=run.notes,
            command=self.ansible.shell_command(["-i", str(self.directory), playbooks.SITE, *asks]),
            has_certificates=bool(settings.get("warren_acme_email")),
        )

    def _plan(self, login: Login, progress: Progress) -> Additions:
        variables = {
            **self.inventory.inherited,
            **plans.new_variables(self.inventory, self.request),
        }
        if self.request.identity:
            variables["ansible_ssh_private_key_file"] = self.request.identity
        targets = plans.new_targets(self.inventory, self.request)
        if targets and self.request.replaces and self.inventory.nodes:
            raise InvalidInput(
                f"{targets[0]} is not in the inventory {self.directory}: change the addresses of "
                "its hosts and leave out the new ones, or delete its hosts.yml to replace them all"
            )
        if targets and login.interactive:  # A script gets only the line with the error.
            progress.phase(f"Connect to the new hosts of cluster {self.name}")
        machines = probes.examine(targets, dataclasses.replace(login, variables=variables))
        return plans.plan(self.inventory, self.request, machines)

    def _pending(self, additions: Additions, work: Path) -> list[str]:
        """Returns the options that give Ansible the inventory as it is going to be."""
        (work / "additions.yml").write_text(inventory_text.standalone(additions))
        sources = [self.directory] * self.directory.exists()
        sources += [work / "additions.yml"] * bool(additions)
        return [word for source in sources for word in ("-i", str(source))]


def prepare(
    request: Request, *, name: str, directory: Path | None, operation: Operation
) -> Installation:
    """Finds Ansible and reads the inventory. An empty name selects the cluster by default."""
    ansible = playbooks.find()
    name = name or str(request.variables.get("warren_cluster_name", ""))
    if name:
        clusters.require_label(name)
    if directory is None:
        current = os.environ.get("WARREN_CONTEXT") or contexts.current()
        known = plans.LABEL.fullmatch(current) and default_directory(current).exists()
        name = name or (current if known else DEFAULT_NAME)
        directory = default_directory(name)
    inventory = inventories.read(directory, ansible)
    default = DEFAULT_NAME if inventory.nodes else name or DEFAULT_NAME
    actual = str(inventory.settings.get("warren_cluster_name", default))
    clusters.require_label(actual)
    if name not in ("", actual):
        raise InvalidInput(f"the inventory {directory} belongs to cluster {actual}, not {name}")
    if not inventory.nodes:
        _require_new_cluster(actual, directory, request, operation)
        variables = {"warren_cluster_name": actual, **request.variables}
        request = dataclasses.replace(request, variables=variables)
    return Installation(
        name=actual,
        directory=directory,
        inventory=inventory,
        request=request,
        ansible=ansible,
        operation=operation,
    )


def _require_new_cluster(
    name: str, directory: Path, request: Request, operation: Operation
) -> None:
    is_init = operation.playbook == playbooks.SITE
    if not request.targets:
        raise InvalidInput(
            f"there is no inventory in {directory}: name at least one host, as in "
            f"warren {'init' if is_init else 'restore FILE'} root@203.0.113.10"
        )
    # site.yml would join the hosts to that cluster, and reset its settings to the defaults.
    if is_init and contexts.path_of(name).exists():
        raise FailedPrecondition(
            f"cluster {name} already has a context, but no inventory in {directory}: pass its "
            "inventory with --inventory, or name a new cluster with --name"
        )


def _diff(path: Path, text: str) -> str:
    before = inventories.text_of(path).splitlines()
    lines = difflib.unified_diff(before, text.splitlines(), str(path), str(path), lineterm="")
    return "".join(f"{line}\n" for line in lines)


def _nodes(inventory: Inventory, additions: Additions) -> list[Node]:
    joining = additions.groups.get(plans.WORKERS, {})
    nodes = []
    for name in (*inventory.nodes, *joining):
        variables = joining.get(name) or inventory.hosts[name]
        keys = ("warren_public_address", "warren_advertise_address", "ansible_host")
        address = next(filter(None, map(variables.get, keys)), name)
        roles = [
            role
            for role, group in _ROLES.items()
            if name in inventory.groups[group] or name in additions.groups.get(group, ())
        ]
        nodes.append(Node(name=name, address=str(address), roles=roles))
    return nodes
