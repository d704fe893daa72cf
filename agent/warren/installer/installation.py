"""Carries out `warren init`, from the first connection to the current context.

The inventory is written only after the new hosts have passed their probes and site.yml's preflight
checks. Until then, and in a dry run, Ansible gets the additions from a temporary file.
"""

import dataclasses
import difflib
import os
import shlex
import tempfile
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol, TextIO

from warren.client import contexts
from warren.installer import inventories, inventory_text, plans, playbooks, probes
from warren.installer.plans import Additions, Inventory, Request
from warren.installer.probes import Login
from warren.model.errors import FailedPrecondition, InvalidInput

_DEFAULT_NAME = "warren"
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

    @property
    def log(self) -> Path:
        """The file with Ansible's output from the latest run."""
        return contexts.directory().absolute() / "logs" / f"init-{self.name}.log"

    @property
    def selection(self) -> str:
        """The option with which `warren init` finds this inventory again."""
        if self.directory == _default_directory(self.name):
            return f"--name {self.name}"
        return shlex.join(("--inventory", str(self.directory)))

    def carry_out(self, login: Login, progress: Progress, *, dry_run: bool) -> Outcome:
        """Extends the inventory and runs site.yml. A dry run writes only the log."""
        additions = self._plan(login, progress)
        with self._open_log() as log, tempfile.TemporaryDirectory() as work:
            Path(work, "sudo").write_text(login.sudo_password)
            become = ["--become-password-file", f"{work}/sudo"] if login.sudo_password else []
            site = [playbooks.SITE, *become]
            pending = self._pending(additions, Path(work))
            if additions and not dry_run:
                progress.phase("Check the requirements")
                checks = [*pending, *site, "--check", "--tags", "preflight"]
                self._run(checks, log, progress.report_task, "nothing was changed")
            edits = inventories.edits(self.directory, additions)
            diff = "".join(_diff(path, text) for path, text in edits.items())
            if dry_run:
                arguments = [*pending, *site, "--check", "--diff"]
                run = self._run(arguments, log, progress.report, "nothing was changed")
            else:
                inventories.write(edits)
                arguments = ["-i", str(self.directory), *site]
                run = self._run(arguments, log, progress.report, "fix it and run the command again")
                contexts.use(self.name)
        asks = ["--ask-become-pass"] if login.sudo_password else []
        settings = {**self.inventory.settings, **additions.variables}
        return Outcome(
            nodes=_nodes(self.inventory, additions),
            diff=diff,
            changes=run.changes,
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

    def _open_log(self) -> TextIO:
        try:
            contexts.write_private(self.log, "")
            return self.log.open("a", encoding="utf-8")
        except OSError as error:
            raise FailedPrecondition(f"cannot write {self.log}: {error.strerror}") from error

    def _run(
        self,
        arguments: Sequence[str],
        log: TextIO,
        report: Callable[[playbooks.Run], None],
        advice: str,
    ) -> playbooks.Run:
        try:
            return playbooks.run(self.ansible, arguments, log, report)
        except FailedPrecondition as error:
            raise FailedPrecondition(f"{error} ({advice}; the log is {self.log})") from None


def prepare(request: Request, *, name: str, directory: Path | None) -> Installation:
    """Finds Ansible and reads the inventory. An empty name selects the cluster by default."""
    ansible = playbooks.find()
    name = name or str(request.variables.get("warren_cluster_name", ""))
    if name:
        _require_label(name)
    if directory is None:
        current = os.environ.get("WARREN_CONTEXT") or contexts.current()
        known = plans.LABEL.fullmatch(current) and _default_directory(current).exists()
        name = name or (current if known else _DEFAULT_NAME)
        directory = _default_directory(name)
    inventory = inventories.read(directory, ansible)
    default = _DEFAULT_NAME if inventory.nodes else name or _DEFAULT_NAME
    actual = str(inventory.settings.get("warren_cluster_name", default))
    _require_label(actual)
    if name not in ("", actual):
        raise InvalidInput(f"the inventory {directory} belongs to cluster {actual}, not {name}")
    if not inventory.nodes:
        _require_new_cluster(actual, directory, request)
        variables = {"warren_cluster_name": actual, **request.variables}
        request = dataclasses.replace(request, variables=variables)
    return Installation(
        name=actual, directory=directory, inventory=inventory, request=request, ansible=ansible
    )


def _require_label(name: str) -> None:
    if not plans.LABEL.fullmatch(name):
        raise InvalidInput(f"{name!r} is not a cluster name: use at most 63 of a-z, 0-9 and -")


def _require_new_cluster(name: str, directory: Path, request: Request) -> None:
    if not request.targets:
        raise InvalidInput(
            f"there is no inventory in {directory}: name at least one host, as in "
            "warren init root@203.0.113.10"
        )
    # site.yml would join the hosts to that cluster, and reset its settings to the defaults.
    if contexts.path_of(name).exists():
        raise FailedPrecondition(
            f"cluster {name} already has a context, but no inventory in {directory}: pass its "
            "inventory with --inventory, or name a new cluster with --name"
        )


def _default_directory(name: str) -> Path:
    return contexts.directory().absolute() / "inventories" / name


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
