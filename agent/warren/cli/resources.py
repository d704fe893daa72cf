"""The commands that every kind has: `ls`, `inspect`, `create`, `update` and `rm`.

A kind's module supplies its table rows, its options and its write. `remove` also serves the nouns
that are not kinds, such as tokens.
"""

import argparse
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from warren import reports
from warren.cli import common, deploy
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.cli.parser import Parser
from warren.model.errors import AlreadyExists, FailedPrecondition, NotFound
from warren.model.kinds import Kind

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.objects import Deleted

Show = Callable[[Options, Sequence[Any]], int]
"""A function that prints a list of views."""


@dataclass(frozen=True, slots=True)
class Group:
    """Registers the commands of one kind."""

    kind: Kind
    commands: Subparsers
    shared: argparse.ArgumentParser
    metavar: str = "NAME"

    def add(self, verb: str, summary: str, run: common.Command, *, many: bool = False) -> Parser:
        """Adds a command whose first argument is `name`, or with `many` is `names`."""
        parser = common.add_command(self.commands, self.shared, verb, summary, run)
        names = parser.add_argument(
            "names" if many else "name", nargs="+" if many else None, metavar=self.metavar
        )
        if not verb.startswith("create"):
            vars(names)["completes"] = (self.kind, verb == "inspect")
        return parser

    def add_ls(self, show: Show, *, about: str = "", **request: Any) -> None:
        """Adds `ls`. `request` has further arguments of the client's method."""

        def ls(options: Options) -> int:
            from warren.client import objects

            with common.client(options) as client:
                views = objects.list_all(client, self.kind, stale=options.stale, **request)
            return show(options, views)

        parser = common.add_command(
            self.commands, self.shared, "ls", f"list {self._plural}{about}", ls
        )
        listing.add_options(parser)
        common.add_stale_option(parser)

    def add_inspect(
        self, *, about: str = "", report: Callable[[Any], object] | None = None, **request: Any
    ) -> None:
        """Adds `inspect`. `report` replaces the kind's usual report."""

        def inspect(options: Options) -> int:
            from warren.client import objects

            how = {"stale": options.stale, **request}
            with common.client(options) as client:
                views = [objects.get(client, self.kind, name, **how) for name in options.names]
            data = list(map(report or reports.of_kind(self.kind), views))
            return common.show_data(options, data if len(data) > 1 else data[0])

        summary = f"show details of {self._plural}{about}"
        common.add_stale_option(self.add("inspect", summary, inspect, many=True))

    def add_writes(
        self,
        write: common.Command,
        add_options: Callable[[argparse.ArgumentParser], None],
        **summaries: str,
    ) -> None:
        """Adds `create`, `update` and the other verbs in `summaries`, which run `write`."""
        noun = self.kind.noun
        one = f"{'an' if noun[0] in 'aeiou' else 'a'} {noun}"
        usual = {"create": f"create {one}", "update": f"change the given fields of {one}"}
        for verb, summary in (usual | summaries).items():
            parser = self.add(verb, summary, write)
            parser.set_defaults(verb=verb)
            add_options(parser)
            common.add_plan_options(parser)

    def add_rm(self, run: common.Command | None = None, *, about: str = "") -> Parser:
        """Adds `rm`. `run` is for a kind that has options or waits."""

        def rm(options: Options) -> int:
            with common.client(options) as client:
                return remove(options, options.names, deleter(client, self.kind))

        parser = self.add("rm", f"remove {self._plural}{about}", run or rm, many=True)
        common.add_dry_run_option(parser)
        common.add_fail_on_option(parser)
        return parser

    @property
    def _plural(self) -> str:
        return self.kind.section.replace("_", " ")


def add_group(
    subparsers: Subparsers,
    shared: argparse.ArgumentParser,
    kind: Kind,
    summary: str,
    *,
    alias: str = "",
    metavar: str = "",
) -> Group:
    """Adds the command group of a kind."""
    commands = common.add_group(subparsers, f"{kind.name} {alias}", summary)
    return Group(kind, commands, shared, metavar or kind.noun.split()[-1].upper())


def table(kind: Kind, headers: Sequence[str], row: Callable[[Any], Sequence[str]]) -> Show:
    """Returns the function that prints a list with one row for each view."""

    def show(options: Options, views: Sequence[Any]) -> int:
        report = reports.of_kind(kind)
        data = [report(view) if listing.needs_data(options) else {} for view in views]
        return listing.show(options, data, headers, list(map(row, views)))

    return show


def expected_version(
    options: Options, client: "Client", kind: Kind, name: str, **request: Any
) -> int:
    """Returns the version that `update` expects, or 0. Raises AlreadyExists or NotFound."""
    from warren.client import objects

    if options.verb == "update":
        view = objects.get(client, kind, name, **request)
        return int(reports.of_kind(kind)(view)["expected_version"])
    if options.verb == "create" and objects.find(client, kind, name, **request) is not None:
        raise AlreadyExists(
            f"{kind.noun} {name} already exists; use warren {kind.name} update to change it"
        )
    return 0


def show_change(
    options: Options, name: str, applied: Any, *lines: str, more: Mapping[str, Any] | None = None
) -> int:
    """Prints the warnings of an apply, and then these lines, or its changes and `more` as data."""
    for warning in applied.warnings:
        common.print_stderr(warning)
    data = {"name": name, **deploy.change_data(applied), "warnings": list(applied.warnings)}
    return common.show_result(options, {**data, **(more or {})}, *lines)


Delete = Callable[[str, bool], "Deleted"]
"""A function of a name and `dry_run` that deletes an object, or raises NotFound."""


def deleter(client: "Client", kind: Kind, **request: Any) -> Delete:
    """Returns the function that deletes an object of this kind."""
    from warren.client import objects

    def delete(name: str, dry_run: bool) -> "Deleted":
        deleted = objects.delete(client, kind, name, dry_run=dry_run, **request)
        if not deleted.changed and objects.find(client, kind, name) is None:
            raise kind.not_found(name)
        return deleted

    return delete


def remove(
    options: Options,
    names: Iterable[str],
    delete: Delete,
    *,
    check_together: Callable[[Sequence[str]], None] | None = None,
    wait: Callable[[str], object] | None = None,
    done: str = "{name}: removed",
) -> int:
    """Removes objects, after a dry run of each has shown that it exists and can be removed.

    `check_together` is for a kind of which one removal can rule out the next.
    All removals start before `wait` is called for the first, so that they proceed together.
    """
    from warren.client import declarations, dry_run

    unique = tuple(dict.fromkeys(names))
    planned = _check(unique, delete) if len(unique) > 1 else {}
    if planned and check_together:
        check_together(unique)
    with common.results(options) as report:
        waiting = []
        for name in unique:
            is_known = options.dry_run and name in planned
            deleted = planned[name] if is_known else delete(name, options.dry_run)
            warnings = [*deleted.warnings, *dry_run.plan_warnings(deleted.plan)]
            for warning in deleted.warnings if options.dry_run else warnings:
                common.print_stderr(warning)
            data = {"name": name, "changed": deleted.changed, "removing": deleted.removing}
            data |= {"plan": list(deleted.plan), "warnings": warnings}
            if deleted.removing:
                lines = [f"{name}: {declarations.deletion_start(dry_run=options.dry_run)}"]
            elif options.dry_run:
                lines = [f"{name}: would be removed", *(f"  {line}" for line in deleted.plan)]
            else:
                lines = [] if wait or not done else [done.format(name=name)]
            report(data, *lines)
            if wait and not options.dry_run:
                waiting.append((name, data))
        for name, data in waiting:
            assert wait is not None
            wait(name)
            data["removing"] = False
            common.print_text(options, done.format(name=name))
    return 0


def _check(names: Sequence[str], delete: Delete) -> dict[str, "Deleted"]:
    """Returns the dry run of each removal, or prints every refusal and raises."""
    planned = {}
    for name in names:
        try:
            planned[name] = delete(name, True)
        except (NotFound, FailedPrecondition) as error:
            common.print_stderr(f"warren: {error}")
    if len(planned) < len(names):
        raise FailedPrecondition("nothing was removed")
    return planned


def remove_listed(
    options: Options,
    noun: str,
    names: Iterable[str],
    known: Iterable[str],
    delete: Callable[[str], object],
    *,
    done: str,
) -> int:
    """Removes things whose deletion has no dry run, so that only their names can be checked."""
    from warren.client.objects import Deleted

    listed = set(known)

    def checked(name: str, dry_run: bool) -> Deleted:
        if name not in listed:
            raise NotFound(f"{noun} {name} not found")
        if not dry_run:
            delete(name)
        return Deleted(changed=True)

    return remove(options, names, checked, done=done)
