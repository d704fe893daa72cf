"""`warren access`: issues, lists and revokes user credentials."""

import argparse
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from difflib import get_close_matches
from pathlib import Path
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.accesses import USER_NAME, Access, AccessRole, is_revoked, parse_final_date
from warren.model.errors import InvalidInput, NotFound

if TYPE_CHECKING:
    from warren.client import Client


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `access` commands."""
    commands = common.add_group(subparsers, "access", "manage user credentials")
    parser = common.add_command(commands, shared, "ls", "list credentials", ls)
    listing.add_options(parser)
    parser = common.add_command(
        commands, shared, "create issue", "issue a credential for a user, as a context file", issue
    )
    parser.add_argument("user", metavar="USER")
    roles = [role.value for role in AccessRole]
    parser.add_argument(
        "--role", choices=roles, default=roles[0], help="role of the user (default: operator)"
    )
    add_limit_options(parser)
    parser.add_argument(
        "--valid",
        type=common.duration,
        default=timedelta(days=30),
        metavar="DURATION",
        help="certificate lifetime; a certificate that is in use is renewed automatically "
        "(default: 30d)",
    )
    parser.add_argument(
        "--file",
        metavar="FILE",
        help="write the context to this file, readable only by you (default: stdout)",
    )
    parser = common.add_command(
        commands, shared, "can", "show a credential's role, and the objects in its stacks", can
    )
    parser.add_argument("access", metavar="USER|ID")
    parser = common.add_command(
        commands, shared, "rm revoke", "revoke credentials by user name or ID", revoke
    )
    parser.add_argument("access", nargs="+", metavar="USER|ID")
    parser.add_argument(
        "--unlisted",
        action="store_true",
        help="also revoke users who are not listed; they may hold a certificate from version 0.1",
    )
    common.add_dry_run_option(parser)


def add_limit_options(parser: argparse.ArgumentParser) -> None:
    """Adds `--stack`, `--until` and `--controls`, which certificates and tokens share."""
    parser.add_argument(
        "--stack",
        action="extend",
        type=lambda text: text.replace(",", " ").split() or [text],
        default=[],
        metavar="STACK",
        help="limit a deployer, planner or viewer to the objects of this stack (repeatable)",
    )
    parser.add_argument(
        "--until",
        type=_final_date,
        metavar="DATE",
        help="end the access at this time, even if it is renewed; such as 2027-03-01 (00:00 UTC) "
        "or 2027-03-01T18:00+01:00",
    )
    parser.add_argument(
        "--controls",
        action="extend",
        type=lambda text: text.split(","),
        default=[],
        metavar="KIND",
        help="allow writing the status of this kind of custom resource, as its controller does "
        "(repeatable)",
    )


def _final_date(text: str) -> datetime:
    try:
        return parse_final_date(text)
    except InvalidInput as error:
        raise argparse.ArgumentTypeError(error.message) from None


def expiry_text(access: Access) -> str:
    """Returns the text of the EXPIRES column."""
    is_expired = access.expires_at <= datetime.now(UTC)
    return access.expires_at.isoformat(" ", "minutes") + (" (expired)" if is_expired else "")


def role_text(access: Access) -> str:
    """Returns the text of the ROLE column, such as `deployer (controls database)`."""
    controls = f" (controls {', '.join(access.controls)})" if access.controls else ""
    stacks = f" (stacks {', '.join(access.stacks)})" if access.stacks else ""
    return access.role.value + controls + stacks


def report_stacks(client: "Client", options: Options) -> None:
    """Lists the objects that a new credential will reach, on stderr because stdout may be the key.

    Call it before the credential is issued, which a failure here would otherwise lose.
    """
    from warren.client import issuing

    if options.stack:
        found = ", ".join(issuing.objects_in(client, options.stack)) or "no objects yet"
        common.print_stderr(f"limited to {', '.join(options.stack)}: {found}")


def can(options: Options) -> int:
    """Shows what the credentials of a user, or one credential, can reach."""
    from warren.client import issuing
    from warren.reports import credential_reports

    with common.client(options) as client:
        accesses = client.list_accesses()
        _check_revocable([options.access], accesses, unlisted=False)
        found = [
            (each, issuing.objects_in(client, each.stacks))
            for each in accesses
            if options.access in (each.name, each.id) and not each.revoked
        ]
    lines = []
    for each, objects in found:
        lines.append(f"{each.name} ({each.id}): {role_text(each)}")
        reach = (objects or ["no objects yet"]) if each.stacks else ["the whole cluster"]
        lines += [f"  {line}" for line in reach]
    if options.output != "table":
        data = [{**credential_reports.access(each), "objects": objects} for each, objects in found]
        return common.show_data(options, data)
    print("\n".join(lines))
    return 0


def ls(options: Options) -> int:
    """Lists credentials."""
    from warren.reports import credential_reports

    with common.client(options) as client:
        found = client.list_accesses()
    rows = [
        (
            each.name,
            "" if each.revoked else each.id,
            "revoked" if each.revoked else role_text(each),
            each.issued_at.isoformat(" ", "minutes"),
            each.issued_by,
            expiry_text(each),
            each.not_after.isoformat(" ", "minutes") if each.not_after else "",
        )
        for each in found
    ]
    headers = ("USER", "ID", "ROLE", "ISSUED", "ISSUER", "EXPIRES", "UNTIL")
    return listing.show(options, [credential_reports.access(each) for each in found], headers, rows)


def issue(options: Options) -> int:
    """Generates a private key locally and requests a certificate for it."""
    import yaml

    from warren.client import contexts, issuing

    file = Path(options.file) if options.file else None
    if file is not None and file.exists():
        raise InvalidInput("file already exists", path=options.file)
    with common.client(options) as client:
        role = AccessRole(options.role)
        report_stacks(client, options)
        context = issuing.issue(
            client,
            options.user,
            role=role,
            valid=options.valid,
            controls=options.controls,
            not_after=options.until,
            stacks=options.stack,
        )
    if file is not None:
        issuing.write(file, context)
        return common.show_result(options, {"file": options.file})
    text = contexts.to_text(context)
    return common.show_result(options, yaml.safe_load(text), text.rstrip("\n"))


def revoke(options: Options) -> int:
    """Revokes credentials, which also ends their open calls."""
    with common.client(options) as client, common.results(options) as report:
        _check_revocable(options.access, client.list_accesses(), unlisted=options.unlisted)
        for access in dict.fromkeys(options.access):
            if options.dry_run:
                result = "would be revoked"
            elif (done := client.revoke_access(access)).revoked:
                result = f"{done.revoked} revoked"
            elif done.changed:
                result = "certificates from version 0.1 are now rejected"
            else:
                raise NotFound(f"credential {access} not found")
            report({"name": access, "changed": True}, f"{access}: {result}")
    return 0


def _check_revocable(
    requested: Sequence[str], accesses: Sequence[Access], *, unlisted: bool
) -> None:
    """Rejects unknown and revoked names, so that neither looks like a successful revocation."""
    known = {text for each in accesses for text in (each.name, each.id)}
    for access in requested:
        if is_revoked(access, accesses):
            raise NotFound(f"credential {access} not found")
        if access not in known and (not unlisted or USER_NAME.check(access)):
            similar = get_close_matches(access, known, n=1)
            suggestion = f"; did you mean {similar[0]}?" if similar else ""
            raise NotFound(f"credential {access} not found{suggestion}")
