"""`warren completion bash|zsh|fish`, and the `warren __complete WORD…` command that the scripts
call.

Candidates come from the parser itself, so no command or option can be missing. The names of
objects come from the cluster, with a timeout of one second.
"""

import argparse
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.parser import long_options
from warren.model.errors import WarrenError

if TYPE_CHECKING:
    from warren.model.kinds import Kind

_SCRIPTS = {
    "bash": """\
_warren() {
    local IFS=$'\\n'
    COMPREPLY=($(warren __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _warren warren wrn
""",
    "zsh": """\
#compdef warren wrn
_warren() {
    local -a found
    found=("${(@f)$(warren __complete "${(@)words[2,CURRENT]}" 2>/dev/null)}")
    compadd -a found
}
compdef _warren warren wrn
""",
    "fish": """\
function __warren_complete
    set -l words (commandline -opc) (commandline -ct)
    warren __complete $words[2..-1] 2>/dev/null
end
complete -c warren -c wrn -f -a '(__warren_complete)'
""",
}


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `completion` command."""
    parser = common.add_command(
        subparsers, shared, "completion", "print a shell completion script", script
    )
    parser.add_argument("shell", choices=sorted(_SCRIPTS), metavar="|".join(sorted(_SCRIPTS)))


def script(options: Options) -> int:
    """Prints the completion script for a shell."""
    print(_SCRIPTS[options.shell], end="")
    return 0


def complete(parser: argparse.ArgumentParser, words: Sequence[str]) -> int:
    """Prints the completions for the last of `words`, one per line."""
    *before, current = words or [""]
    for candidate in candidates(parser, before):
        if candidate.startswith(current) and (current or not candidate.startswith("-")):
            print(candidate)
    return 0


def candidates(parser: argparse.ArgumentParser, before: Sequence[str]) -> Iterable[str]:
    """Returns all words that can follow the words in `before`."""
    pending: argparse.Action | None = None
    for word in before:
        if pending is not None:
            pending = None
            continue
        commands = _subparsers(parser)
        if word in commands:
            parser = commands[word]
            continue
        option = parser._option_string_actions.get(word)
        pending = option if option is not None and option.nargs != 0 else None
    if pending is not None:
        return _values(pending)
    options = long_options(parser)
    positional = [
        value
        for action in parser._actions
        if not action.option_strings
        for value in _values(action)
    ]
    return [*_subparsers(parser), *positional, *options]


def _subparsers(parser: argparse.ArgumentParser) -> Mapping[str, argparse.ArgumentParser]:
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            return action.choices
    return {}


def _values(action: argparse.Action) -> list[str]:
    if isinstance(action, argparse._SubParsersAction):
        return []
    if action.choices:
        return [str(choice) for choice in action.choices]
    if isinstance(action.metavar, str) and re.fullmatch(r"[a-z_]+(\|[a-z_]+)+", action.metavar):
        # These are not `choices`, because the cluster validates the value.
        return action.metavar.split("|")
    completes = vars(action).get("completes")  # `resources.Group.add` sets it.
    names = partial(_names, *completes) if completes else _name_sources().get(action.dest)
    try:
        return names() if names else []
    except WarrenError:
        return []


def _names(kind: "Kind", with_unnamed: bool = False) -> list[str]:
    """Returns the names of a kind's objects. Only the routes of services are unnamed."""
    from warren.client import connect, objects
    from warren.model import kinds

    brief = {kinds.SERVICE: {"summary": True}, kinds.VOLUME: {"usage": False}}.get(kind, {})
    with connect(timeout=1.0) as client:
        views = objects.list_all(client, kind, **brief)
    return [objects.name_in(kind, v) for v in views if with_unnamed or kind.spec_of(v).name]


def _stack_names() -> list[str]:
    from warren.client import connect
    from warren.reports import stack_reports

    with connect(timeout=1.0) as client:
        return [
            stack.name for stack in stack_reports.of_services(client.list_services(summary=True))
        ]


def _job_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        views = client.list_services(summary=True)
    return [view.service.spec.name for view in views if view.service.spec.is_job]


def _image_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [name for view in client.list_pushed_images() for name in view.image.names]


def _user_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return list(dict.fromkeys(each.name for each in client.list_accesses()))


def _context_names() -> list[str]:
    from warren.client import contexts

    return list(contexts.names())


def _name_sources() -> Mapping[str, Callable[[], list[str]]]:
    """Returns the function that lists the possible names, by the `dest` of an argument."""
    from warren.model import kinds

    return {
        **{kind.field: partial(_names, kind) for kind in kinds.KINDS},
        "compose_service": partial(_names, kinds.SERVICE),
        "custom_kind": partial(_names, kinds.CUSTOM_RESOURCE_DEFINITION),
        "from_peering": partial(_names, kinds.PEERING),
        "export_to": partial(_names, kinds.PEERING),
        "stack": _stack_names,
        "job": _job_names,
        "image_name": _image_names,
        "access": _user_names,
        "context": _context_names,
        "context_name": _context_names,
    }
