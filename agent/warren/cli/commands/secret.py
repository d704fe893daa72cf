"""`warren secret`: manages versioned secrets. Their values are never shown."""

import argparse
from datetime import timedelta

from warren.cli import common, resources, versioned_values
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.model import kinds


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `secret` commands."""
    group = resources.add_group(subparsers, shared, kinds.SECRET, "manage secrets")
    versioned_values.register(group, update="update rotate")
    summary = "re-encrypt all secrets with new keys"
    parser = common.add_command(group.commands, shared, "rotate-key", summary, rotate_key)
    parser.add_argument(
        "--older-than",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only rotate if the key is at least this old (default: 0s)",
    )
    common.add_dry_run_option(parser)
    wait_options.add_wait_options(parser)


def rotate_key(options: Options) -> int:
    """Rotates the key-encryption key and the data keys. The values do not change."""
    from warren.client import rotations

    with common.client(options) as client:
        changed = client.rotate_secret_keys(older_than=options.older_than, dry_run=options.dry_run)
        if not changed:
            line = "nothing to rotate: no secret is encrypted with a key that old"
        elif options.dry_run:
            line = "secrets would be re-encrypted"
        elif options.detach:
            line = "secrets are being re-encrypted"
        else:
            view = rotations.wait_resealed(client, timeout=options.wait_timeout)
            line = f"re-encrypted {view.versions} versions"
    return common.show_result(options, {"changed": changed}, line)
