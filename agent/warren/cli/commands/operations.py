"""`warren upgrade`, `backup` and `restore`, which run playbooks on the inventory of `warren init`.

A command only chooses the playbook and its variables. All checks and changes are the playbook's.
"""

import argparse
import dataclasses
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.commands import cluster_backup
from warren.cli.common import Options, Subparsers
from warren.cli.options import playbook_options
from warren.model.errors import FailedPrecondition, InvalidInput

if TYPE_CHECKING:
    from warren.cli.output.playbook_progress import PlaybookProgress
    from warren.installer.clusters import Cluster
    from warren.installer.operations import Operation

_VARIABLES = "set variables of the playbook"


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the three commands."""
    summary = "upgrade the cluster's hosts to this version of Warren, while its tasks keep running"
    parser = common.add_command(subparsers, shared, "upgrade", summary, upgrade)
    playbook_options.add(parser, variables=_VARIABLES)

    summary = "back up the cluster's state, a stack or a volume, with encryption"
    parser = common.add_command(subparsers, shared, "backup", summary, backup)
    parser.add_argument(
        "path",
        metavar="PATH",
        type=_not_empty,
        help="existing directory, which keeps the last 7 backups; for the state, also a file",
    )
    _add_subject_options(parser, "back up")
    playbook_options.add(parser, variables=_VARIABLES)

    summary = "restore the cluster's state onto new or reset hosts, or a stack or a volume"
    parser = common.add_command(subparsers, shared, "restore", summary, restore)
    parser.add_argument("path", metavar="PATH", type=playbook_options.absolute, help="the backup")
    parser.add_argument(
        "hosts",
        nargs="*",
        metavar="[USER@]HOST[:PORT]",
        help="hosts to restore the state onto, if there is no inventory",
    )
    _add_subject_options(parser, "replace the data of")
    parser.add_argument("-y", "--yes", action="store_true", help="replace data without asking")
    playbook_options.add(parser, variables=f"{_VARIABLES}, and of a new inventory")
    playbook_options.add_host_options(parser)


def _add_subject_options(parser: argparse.ArgumentParser, verb: str) -> None:
    subjects = parser.add_mutually_exclusive_group()
    subjects.add_argument("--stack", metavar="NAME", type=_not_empty, help=f"{verb} this stack")
    subjects.add_argument("--volume", metavar="NAME", type=_not_empty, help=f"{verb} this volume")
    cluster_backup.add_passphrase_option(parser)


def _not_empty(text: str) -> str:
    """Refuses an unset shell variable, which as a name would select the whole cluster."""
    if not text:
        raise argparse.ArgumentTypeError("must not be empty")
    return text


def upgrade(options: Options) -> int:
    """Runs upgrade.yml."""
    operation = _operation(options, "upgrade", {})
    cluster = _cluster(options)
    cluster.require_inventory()
    _run(options, cluster, operation)
    return 0


def backup(options: Options) -> int:
    """Runs backup.yml, backup_stack.yml or backup_volume.yml."""
    path = playbook_options.absolute(options.path)
    if options.stack:
        playbook, variables = "backup_stack", {"stack": options.stack, "stack_dest": path}
    elif options.volume:
        playbook, variables = "backup_volume", {"volume_name": options.volume, "volume_dest": path}
    elif path.is_dir() or options.path.endswith("/"):
        playbook, variables = "backup", {"warren_backup_dest": path}
    else:
        playbook = "backup"
        variables = {"warren_backup_dest": path.parent, "warren_backup_name": path.name}
    operation = _operation(options, playbook, variables)
    cluster = _cluster(options)
    if playbook != "backup":
        cluster.require_inventory()
    _run(options, cluster, operation)
    return 0


def restore(options: Options) -> int:
    """Runs restore.yml, restore_stack.yml or restore_volume.yml."""
    if not options.path.exists():
        raise InvalidInput(f"{options.path} does not exist")
    if not options.stack and not options.volume:
        return _restore_cluster(options)
    if playbook_options.request(options, {}):
        raise InvalidInput("hosts and their options apply only to a restore of the cluster's state")
    if options.stack:
        variables = {"stack": options.stack, "stack_archive": options.path}
        operation = _operation(options, "restore_stack", variables)
    else:
        variables = {"volume_name": options.volume, "volume_archive": options.path}
        operation = _operation(options, "restore_volume", variables, volume_quiesce="stop")
    cluster = _cluster(options)
    cluster.require_inventory()
    subject = f"stack {options.stack}" if options.stack else f"volume {options.volume}"
    _confirm(
        options, f"stops the tasks of {subject} in cluster {cluster.name} and replaces its data"
    )
    _run(options, cluster, operation)
    return 0


def _restore_cluster(options: Options) -> int:
    """Runs restore.yml, which refuses hosts that are in a cluster and so replaces no data."""
    from warren.bootstrap import backups
    from warren.installer import installation, variables

    operation = _operation(options, "restore", {"warren_restore_archive": options.path})
    name = backups.check(options.path).head.cluster
    if options.context not in ("", name):
        raise InvalidInput(f"the backup is of cluster {name}, not {options.context}")
    request = playbook_options.request(options, {})
    if options.hosts:
        _, state = backups.read(options.path, backups.passphrase_from(options.passphrase_file))
        specs = sorted((each.spec for each in state.nodes.values()), key=lambda spec: spec.name)
        specs.sort(key=lambda spec: "manager" not in (role.value for role in spec.roles))
        # A variable such as warren_restore_force must not outlast this run.
        given = variables.parse(options.extra_vars).items()
        kept = {k: v for k, v in given if not k.startswith(("warren_restore_", "warren_backup_"))}
        request = dataclasses.replace(
            playbook_options.request(options, kept), replaces=[spec.name for spec in specs]
        )
    work = installation.prepare(
        request, name=name, directory=options.inventory, operation=operation
    )
    login = playbook_options.login(options)
    with _progress(operation) as progress:
        outcome = work.carry_out(login, progress, dry_run=options.dry_run)
    common.print_text(options, *outcome.diff.splitlines() * options.dry_run)
    _show(options, operation, name, outcome.changes, outcome.notes)
    if options.hosts:
        common.print_stderr(
            f"warning: the settings in {work.directory} replace those of the backup: add any that "
            "are missing with warren init -e or --email"
        )
    return 0


def _operation(
    options: Options, playbook: str, own: Mapping[str, Any], **defaults: str
) -> "Operation":
    """Returns the playbook with `own` variables, which `-e` overrides only among `defaults`."""
    from warren.installer import operations, playbooks, variables

    files = [text[1:] for text in options.extra_vars if text.startswith("@")]
    given = variables.parse([text for text in options.extra_vars if not text.startswith("@")])
    own = {name: str(value) for name, value in own.items()}
    if file := getattr(options, "passphrase_file", ""):
        own = {**own, "warren_backup_passphrase_file": str(playbook_options.absolute(file))}
    if conflict := next((name for name in (*own, "warren_context") if name in given), ""):
        raise InvalidInput(f"{conflict} is set by the command's own arguments", path="-e")
    return operations.Operation(
        command=playbook.replace("_", "-"),
        playbook=f"{playbooks.COLLECTION}.{playbook}",
        variables={**defaults, **given, **own},
        files=files,
    )


def _cluster(options: Options) -> "Cluster":
    from warren.installer import clusters, playbooks

    if options.inventory:
        return clusters.of_inventory(options.inventory, options.context, playbooks.find())
    return clusters.of_context(options.context)


def _confirm(options: Options, effect: str) -> None:
    if options.yes or options.dry_run:
        return
    if not sys.stdin.isatty():
        raise FailedPrecondition(f"this {effect}: add --yes to confirm")
    print(f"This {effect}. Continue? [y/N] ", end="", file=sys.stderr, flush=True)
    if sys.stdin.readline().strip().lower() not in ("y", "yes"):
        raise FailedPrecondition("nothing was changed")


def _run(options: Options, cluster: "Cluster", operation: "Operation") -> None:
    from warren.installer import playbooks

    ansible, login = playbooks.find(), playbook_options.login(options)
    variables = {**operation.variables, "warren_context": cluster.context}
    operation = dataclasses.replace(operation, variables=variables)
    # Without -i, Ansible would read the inventory that an ansible.cfg names.
    arguments = ["-i", str(cluster.inventory or ","), *["--check", "--diff"] * options.dry_run]
    with operation.runner(ansible, login, cluster.name) as run, _progress(operation) as progress:
        result = run(arguments, progress.report, "")
    _show(options, operation, cluster.name, result.changes, result.notes)


@contextmanager
def _progress(operation: "Operation") -> Iterator["PlaybookProgress"]:
    from warren.cli.output.playbook_progress import PlaybookProgress

    try:
        with PlaybookProgress() as progress:
            yield progress
    except KeyboardInterrupt:
        common.print_stderr("warren: interrupted; run the same command again to finish")
        if operation.command.startswith("backup-"):
            common.print_stderr("To start stopped tasks at once, run: warren volume resume NAME")
        raise


def _show(
    options: Options,
    operation: "Operation",
    cluster: str,
    changes: Mapping[str, Sequence[str]],
    notes: Sequence[Any],
) -> None:
    from warren.cli.output import playbook_progress

    log = operation.log(cluster)
    data = {
        "cluster": cluster,
        "dry_run": options.dry_run,
        "changed": bool(changes),
        "messages": list(notes),
        "log": str(log),
    }
    lines = playbook_progress.change_lines(changes) if options.dry_run else []
    lines += playbook_progress.note_lines(notes)
    state = "This was a dry run" if options.dry_run else "Done" if changes else "Nothing changed"
    common.show_result(options, data, *lines, f"{state}. The log is {log}")
