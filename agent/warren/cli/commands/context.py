"""`warren context`: manages the saved connections to clusters."""

import argparse
from pathlib import Path

from warren.cli import common, resources
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import AlreadyExists, FailedPrecondition


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `context` commands."""
    commands = common.add_group(subparsers, "context", "manage contexts (connections to clusters)")
    parser = common.add_command(commands, shared, "ls", "list contexts", ls)
    listing.add_options(parser)
    parser = common.add_command(commands, shared, "use", "set the current context", use)
    parser.add_argument("context_name", metavar="NAME")

    parser = common.add_command(commands, shared, "add", "import a context file", add)
    parser.add_argument("new_name", metavar="NAME")
    more = "context file written by warren access issue or warren context export"
    parser.add_argument("file", metavar="FILE", help=more)
    parser.add_argument("--use", action="store_true", help="also set it as the current context")

    summary = "print a public context without a key, whose users sign in"
    parser = common.add_command(commands, shared, "export", summary, export)
    more = "URL at which users reach a gateway; can be repeated (default: those of the managers)"
    parser.add_argument("--gateway", metavar="URL", action="append", help=more)

    summary = "print the certificate and the private key of a sign-in, for another program"
    common.add_command(commands, shared, "credential", summary, credential)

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
    # A job adds its public context each time, also on a runner that keeps its files.
    if contexts.path_of(name).exists() and not _is_same_public(name, Path(options.file)):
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


def _is_same_public(name: str, file: Path) -> bool:
    from warren.client import contexts

    existing = contexts.load(name)
    return not existing.client_key and existing == contexts.read(file)


def export(options: Options) -> int:
    """Prints the endpoints, the CA and the gateways of the selected cluster."""
    from dataclasses import asdict

    from warren.client.contexts import Context
    from warren.client.login import web

    with common.client(options) as client:
        spec = client.get_cluster().spec
    connection = client.connection  # Closing the client has renewed an outdated context.
    if connection.credentials is None:
        raise FailedPrecondition("the local socket has no endpoints to export; use a context")
    if not spec.gateway_port:
        raise FailedPrecondition(
            "signing in needs the gateway; set warren_gateway_port, for example to 7442, and run "
            "site.yml"
        )
    hosts = dict.fromkeys(each.rpartition(":")[0] for each in connection.endpoints)
    gateways = options.gateway or [f"https://{host}:{spec.gateway_port}" for host in hosts]
    public = Context(
        cluster=spec.name,
        endpoints=connection.endpoints,
        ca_cert=connection.credentials.ca_cert,
        gateways=tuple(map(web.require_secure, gateways)),
    )
    return common.show_data(options, {key: each for key, each in asdict(public).items() if each})


def credential(options: Options) -> int:
    """Prints the credential of the person or job, which is how the Terraform provider gets it."""
    connection = common.client(options).connection
    if (session := connection.session) is None:
        raise FailedPrecondition(f"the credential of {connection.source} is not from a sign-in")
    data = {
        "client_cert": session.credential.certificate,
        "client_key": session.credential.key,
        "refresh_at": session.refresh_at.isoformat(),
    }
    return common.show_data(options, data)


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
