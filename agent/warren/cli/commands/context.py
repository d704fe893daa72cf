"""`warren context`: manages the saved connections to clusters."""

import argparse
from pathlib import Path

from warren.cli import common, resources
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import AlreadyExists


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `context` commands."""
    commands = common.add_group(subparsers, "context", "manage contexts (connections to clusters)")
    parser = common.add_command(commands, shared, "ls", "list contexts", ls)
    listing.add_options(parser)
    parser = common.add_command(commands, shared, "use", "set the current context", use)
    parser.add_argument("context_name", metavar="NAME")

    parser = common.add_command(commands, shared, "add", "import a context file", add)
    parser.add_argument("new_name", metavar="NAME")
    parser.add_argument("file", metavar="FILE", help="context file written by warren access issue")
    parser.add_argument("--use", action="store_true", help="also set it as the current context")

    parser = common.add_command(
        commands, shared, "rm", "remove contexts and their private keys", rm
    )
    parser.add_argument("context_name", nargs="+", metavar="NAME")
    common.add_dry_run_option(parser)


def ls(options: Options) -> int:
    """Lists contexts and marks the current one with an asterisk."""
    from warren.client import contexts

    current = contexts.current()
    found = {name: contexts.load(name) for name in contexts.names()}
    rows = [
        ("*" if name == current else "", name, context.cluster, ",".join(context.endpoints))
        for name, context in found.items()
    ]
    data = [
        {
            "name": name,
            "current": name == current,
            "cluster": context.cluster,
            "endpoints": list(context.endpoints),
        }
        for name, context in found.items()
    ]
    return listing.show(options, data, ("CURRENT", "NAME", "CLUSTER", "ENDPOINTS"), rows)


def use(options: Options) -> int:
    """Sets the current context."""
    from warren.client import contexts

    contexts.use(options.context_name)
    return common.show_result(options, {"name": options.context_name}, options.context_name)


def add(options: Options) -> int:
    """Copies a context file into the context directory. An existing context is never replaced."""
    from warren.client import connection, contexts

    name = options.new_name
    if contexts.path_of(name).exists():
        raise AlreadyExists(
            f"context {name} already exists; remove it first with warren context rm {name}"
        )
    context = contexts.read(Path(options.file))
    for endpoint in context.endpoints:
        connection.normalise_endpoint(endpoint)
    contexts.save(name, context)
    if options.use:
        contexts.use(name)
    return common.show_result(options, {"name": name}, name)


def rm(options: Options) -> int:
    """Removes context files. The credentials stay valid until `warren access revoke`."""
    from warren.client import contexts

    return resources.remove_listed(
        options,
        "context",
        options.context_name,
        filter(contexts.exists, options.context_name),
        contexts.remove,
        done="{name}",
    )
