"""`warren playbook` and `warren examples`, which replace a checkout of the repository.

`playbook` becomes `ansible-playbook`, so the output, the prompts and the exit code are Ansible's.
"""

import argparse
import os
import re
import shutil
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.parser import Parser
from warren.model.errors import FailedPrecondition, NotFound

if TYPE_CHECKING:
    from warren.installer.playbooks import Ansible

EXAMPLES = ("examples", "extensions")
"""The directories that the documentation refers to."""
_SELECTS_CLUSTER = re.compile(r"-[vbkKCDJ]*i|--inv|.*\bwarren_context\b", re.DOTALL)
_WITHOUT_HOSTS = {"ANSIBLE_LOCALHOST_WARNING": "0", "ANSIBLE_INVENTORY_UNPARSED_WARNING": "0"}
"""Most of the collection's playbooks need no hosts, and the others say so if they have none."""


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers both commands. The output of `playbook` is Ansible's, so it has no `-o`."""
    summary = "run ansible-playbook with one of Warren's playbooks and the cluster's inventory"
    parser = subparsers.add_parser("playbook", help=summary, description=summary)
    parser.set_defaults(run=run)
    _add_context_option(parser)
    parser.add_argument("name", metavar="NAME", help="a playbook such as upgrade-os, or a file")
    parser.add_argument(
        "words",
        nargs=argparse.REMAINDER,
        metavar="OPTION",
        help="options of ansible-playbook, such as -e, --check, or -i for another inventory",
    )

    summary = "copy the directories examples/ and extensions/, to which the documentation refers"
    parser = common.add_command(subparsers, shared, "examples", summary, copy_examples)
    parser.add_argument(
        "directory", nargs="?", default=".", metavar="DIRECTORY", help="destination (default: .)"
    )


def _add_context_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--context",
        metavar="NAME",
        default=argparse.SUPPRESS,
        help="context whose cluster and inventory to use (default: the current one)",
    )


def run(options: Options) -> int:
    """Prints the `ansible-playbook` command, and replaces this process with it."""
    from warren.installer import clusters, playbooks

    own = Parser(prog="warren playbook", add_help=False, allow_abbrev=False)
    _add_context_option(own)
    _, words = argparse.ArgumentParser.parse_known_args(own, options.words, options)
    ansible = playbooks.find(needs_runner=False)
    playbook = playbook_of(options.name, ansible)
    arguments, context = [playbook, *words], options.context
    if not os.environ.get("ANSIBLE_INVENTORY") and not any(map(_SELECTS_CLUSTER.match, words)):
        cluster = clusters.of_context(context)
        if cluster.inventory:
            arguments = ["-i", str(cluster.inventory), *arguments]
            context = context or cluster.context * (cluster.context != cluster.name)
    variables = {"WARREN_CONTEXT": context} if context else {}
    # The user's own options are left out, because they may contain a password.
    shown = ansible.shell_command(arguments[: len(arguments) - len(words)]) + " …" * bool(words)
    common.print_stderr(" ".join(("+", *(f"{k}={v}" for k, v in variables.items()), shown)))
    sys.stderr.flush()
    quiet = _WITHOUT_HOSTS if playbook.startswith(f"{playbooks.COLLECTION}.") else {}
    environment = quiet | ansible.shell_environment() | variables
    if context:  # It would take precedence over WARREN_CONTEXT.
        environment.pop("WARREN_ENDPOINTS", None)
    program = ansible.program("ansible-playbook")
    os.execve(program, [program, *arguments], environment)


def playbook_of(name: str, ansible: "Ansible") -> str:
    """Returns Ansible's name for a playbook of the collection, or the path of an existing file."""
    from warren.installer.playbooks import COLLECTION

    if Path(name).suffix in (".yml", ".yaml") and Path(name).is_file():
        return name
    known = sorted(path.stem for path in ansible.collection.glob("playbooks/*.yml"))
    stem = name.removeprefix(f"{COLLECTION}.").removesuffix(".yml").replace("-", "_")
    if stem in known:
        return f"{COLLECTION}.{stem}"
    if name.startswith(tuple(f"{each}/" for each in EXAMPLES)):
        raise NotFound(f"{name} does not exist: run warren examples first")
    names = ", ".join(known).replace("_", "-")
    raise NotFound(f"{name} is neither a YAML file nor one of the playbooks {names}")


def copy_examples(options: Options) -> int:
    """Copies the files that the destination lacks."""
    from warren.installer import playbooks

    # In a checkout, the collection consists of links into the repository's root.
    source = (playbooks.find(needs_runner=False).collection / "playbooks").resolve().parent
    if not (source / "examples").is_dir():
        raise FailedPrecondition(f"{source} has no examples: run {playbooks.INSTALL}")
    files = (path for name in EXAMPLES for path in sorted((source / name).rglob("*")))
    copied: list[str] = []
    kept: list[str] = []
    for path in (each for each in files if each.is_file() and "__pycache__" not in each.parts):
        target = Path(options.directory, path.relative_to(source))
        if os.path.lexists(target):
            kept.append(str(target))
            continue
        try:
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, target)
        except OSError as error:
            raise FailedPrecondition(f"cannot write {target}: {error.strerror}") from error
        copied.append(str(target))
    places = " and ".join(f"{Path(options.directory, name)}/" for name in EXAMPLES)
    line = f"{places}: {len(copied)} copied, {len(kept)} already there and kept"
    return common.show_result(options, {"copied": copied, "kept": kept}, line)
