"""`warren completion bash|zsh|fish`, and the `warren __complete WORD…` command that the scripts
call.

Candidates come from the parser itself, so no command or option can be missing. The names of
services, nodes, secrets, configs, volumes and routes come from the cluster, with a timeout of one
second.
"""

import argparse
import re
from collections.abc import Callable, Iterable, Sequence

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import WarrenError

HIDDEN_COMMAND = "__complete"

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
    options = [text for text in parser._option_string_actions if text.startswith("--")]
    positional = [
        value
        for action in parser._actions
        if not action.option_strings
        for value in _values(action)
    ]
    return [*_subparsers(parser), *positional, *options]


def _subparsers(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            return dict(action.choices)
    return {}


def _values(action: argparse.Action) -> list[str]:
    if isinstance(action, argparse._SubParsersAction):
        return []
    if action.choices:
        return [str(choice) for choice in action.choices]
    if isinstance(action.metavar, str) and re.fullmatch(r"[a-z_]+(\|[a-z_]+)+", action.metavar):
        # These are not `choices`, because the cluster validates the value.
        return action.metavar.split("|")
    names = _NAMES.get(action.dest)
    try:
        return names() if names else []
    except WarrenError:
        return []


def _service_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.service.spec.name for view in client.list_services(summary=True)]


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


def _node_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.node.spec.name for view in client.list_nodes()]


def _volume_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.volume.spec.name for view in client.list_volumes(usage=False)]


def _image_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [name for view in client.list_pushed_images() for name in view.image.names]


def _route_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name or view.id for view in client.list_routes()]


def _peering_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name for view in client.list_peerings()]


def _standalone_route_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name for view in client.list_routes() if view.spec.name]


def _import_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name for view in client.list_imports()]


def _policy_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.policy.spec.name for view in client.list_admission_policies()]


def _custom_kinds() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name for view in client.list_custom_resource_definitions()]


def _custom_resource_keys() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [each.spec.key for each in client.list_custom_resources()]


def _ranking_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name for view in client.list_rankings()]


def _secret_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name for view in client.list_secrets()]


def _config_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return [view.spec.name for view in client.list_configs()]


def _user_names() -> list[str]:
    from warren.client import connect

    with connect(timeout=1.0) as client:
        return list(dict.fromkeys(each.name for each in client.list_accesses()))


def _context_names() -> list[str]:
    from warren.client import contexts

    return list(contexts.names())


_NAMES: dict[str, Callable[[], list[str]]] = {
    "service": _service_names,
    "compose_service": _service_names,
    "stack": _stack_names,
    "job": _job_names,
    "node": _node_names,
    "secret_name": _secret_names,
    "volume_name": _volume_names,
    "image_name": _image_names,
    "route": _route_names,
    "route_name": _standalone_route_names,
    "import_name": _import_names,
    "policy": _policy_names,
    "custom_kind": _custom_kinds,
    "custom_resource": _custom_resource_keys,
    "ranking": _ranking_names,
    "ranking_name": _ranking_names,
    "peering": _peering_names,
    "from_peering": _peering_names,
    "export_to": _peering_names,
    "config_name": _config_names,
    "access": _user_names,
    "context": _context_names,
    "context_name": _context_names,
}
