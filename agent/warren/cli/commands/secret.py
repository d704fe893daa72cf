"""`warren secret`: manages versioned secrets. Their values are never shown."""

import argparse
from datetime import timedelta

from warren.cli import common, versioned_values
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.cli.output import listing
from warren.model.manifest import parse_secret


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `secret` commands."""
    commands = common.add_group(subparsers, "secret", "manage secrets")
    parser = common.add_command(commands, shared, "ls", "list secrets", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(
        commands, shared, "inspect", "show details of secrets, without their values", inspect
    )
    parser.add_argument("secret_name", nargs="+", metavar="SECRET")
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "create", "create a secret", create)
    parser.add_argument("secret_name", metavar="SECRET")
    versioned_values.add_value_options(parser, creates=True)
    parser = common.add_command(
        commands, shared, "rotate", "set a new value for a secret and roll it out", rotate
    )
    parser.add_argument("secret_name", metavar="SECRET")
    versioned_values.add_value_options(parser)
    parser = common.add_command(
        commands, shared, "rotate-key", "re-encrypt all secrets with new keys", rotate_key
    )
    parser.add_argument(
        "--older-than",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only rotate if the key is at least this old (default: 0s)",
    )
    wait_options.add_wait_options(parser)
    parser = common.add_command(
        commands, shared, "share", "export a secret to peer clusters, or import it from one", share
    )
    parser.add_argument("secret_name", metavar="SECRET")
    versioned_values.add_share_options(parser)
    parser = common.add_command(commands, shared, "rm", "remove secrets that no service uses", rm)
    parser.add_argument("secret_name", nargs="+", metavar="SECRET")


def ls(options: Options) -> int:
    """Lists secrets."""
    from warren.reports import secret_reports

    with common.client(options) as client:
        views = client.list_secrets(stale=options.stale)
    return listing.show(
        options, [secret_reports.report(view) for view in views], *versioned_values.table(views)
    )


def inspect(options: Options) -> int:
    """Prints the details of secrets."""
    from warren.reports import secret_reports

    with common.client(options) as client:
        views = [client.get_secret(name, stale=options.stale) for name in options.secret_name]
    data = [secret_reports.report(view) for view in views]
    return common.show_data(options, data if len(data) > 1 else data[0])


def create(options: Options) -> int:
    """Creates a secret."""
    name = options.secret_name
    spec, fields = parse_secret(versioned_values.manifest(options, name))
    with common.client(options) as client:
        instead = "use warren secret rotate to change its value"
        versioned_values.require_new(f"secret {name}", lambda: client.get_secret(name), instead)
        value = None if spec.from_ else versioned_values.read_value(options, f"value of {name}")
        applied = client.apply_secret(spec, fields, value, dry_run=options.dry_run)
        return versioned_values.report(options, applied, client.get_secret)


def rotate(options: Options) -> int:
    """Stores a new version and waits for the rollouts of the services that use it."""
    name = options.secret_name
    spec, fields = parse_secret(versioned_values.manifest(options, name))
    with common.client(options) as client:
        before = client.get_secret(name)
        value = versioned_values.read_value(options, f"new value of {name}")
        applied = client.apply_secret(
            spec, fields, value, expected_version=before.version, dry_run=options.dry_run
        )
        for warning in applied.warnings:
            common.print_stderr(warning)
        last = versioned_values.wait_for_rollouts(options, client, applied.rollouts)
    print(versioned_values.summary(name, applied, options, last))
    return 0


def rotate_key(options: Options) -> int:
    """Rotates the key-encryption key and the data keys. The values do not change."""
    from warren.client import rotations

    with common.client(options) as client:
        if not client.rotate_secret_keys(older_than=options.older_than):
            print("nothing to rotate: no secret is encrypted with a key that old")
        elif options.detach:
            print("secrets are being re-encrypted")
        else:
            view = rotations.wait_resealed(client, timeout=options.wait_timeout)
            print(f"re-encrypted {view.versions} versions")
    return 0


def share(options: Options) -> int:
    """Changes the peers that may import a secret, or the peer that it is imported from."""
    spec, fields = parse_secret(versioned_values.share_manifest(options, options.secret_name))
    with common.client(options) as client:
        version = client.get_secret(spec.name).version
        applied = client.apply_secret(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
        return versioned_values.report(options, applied, client.get_secret)


def rm(options: Options) -> int:
    """Removes secrets."""
    with common.client(options) as client:
        versioned_values.remove("secret", options.secret_name, client.delete_secret)
    return 0
