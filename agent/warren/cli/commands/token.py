"""`warren token`: manages bearer tokens for scripts and dashboards that call the REST API."""

import argparse
from datetime import timedelta

from warren.cli import common, resources
from warren.cli.commands import access
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.accesses import AccessRole


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `token` commands."""
    commands = common.add_group(subparsers, "token", "manage REST API tokens")
    parser = common.add_command(commands, shared, "create", "create a token and print it", create)
    parser.add_argument(
        "name",
        nargs="?",
        default="",
        help="user name to record for changes made with the token (default: your own)",
    )
    roles = [role.value for role in AccessRole]
    parser.add_argument(
        "--role", choices=roles, default="viewer", help="role of the token (default: viewer)"
    )
    access.add_limit_options(parser)
    parser.add_argument(
        "--ttl",
        type=common.duration,
        default=timedelta(days=30),
        metavar="DURATION",
        help="how long the token is valid (default: 30d)",
    )
    parser = common.add_command(
        commands, shared, "ls", "list tokens (their values are not shown)", ls
    )
    listing.add_options(parser, key="id")
    parser = common.add_command(commands, shared, "rm revoke", "revoke tokens", revoke)
    parser.add_argument("token", nargs="+", metavar="ID")
    common.add_dry_run_option(parser)


def create(options: Options) -> int:
    """Creates a token and prints it. The value cannot be retrieved again."""
    from warren.reports import credential_reports

    role = AccessRole(options.role)
    with common.client(options) as client:
        access.report_stacks(client, options)
        created = client.create_token(
            options.name,
            role=role,
            valid=options.ttl,
            controls=options.controls,
            not_after=options.until,
            stacks=options.stack,
        )
    if options.output != "table":
        return common.show_data(
            options, {**credential_reports.access(created.access), "token": created.text}
        )
    print(created.text)
    return 0


def ls(options: Options) -> int:
    """Lists tokens."""
    from warren.reports import credential_reports

    with common.client(options) as client:
        found = [each for each in client.list_accesses() if each.token_hash]
    rows = [
        (
            each.id,
            each.name,
            access.role_text(each),
            each.issued_by,
            access.expiry_text(each),
        )
        for each in found
    ]
    headers = ("ID", "NAME", "ROLE", "ISSUER", "EXPIRES")
    return listing.show(options, [credential_reports.access(each) for each in found], headers, rows)


def revoke(options: Options) -> int:
    """Revokes tokens, which also ends their open requests."""
    with common.client(options) as client:
        tokens = {each.id for each in client.list_accesses() if each.token_hash}
        return resources.remove_listed(
            options, "token", options.token, tokens, client.revoke_access, done=""
        )
