"""Rewrites the option names in a message of the cluster as the flags of the running command.

Managers and the client name an option as the API does, such as `set take_over`.
"""

import argparse
import re
from dataclasses import fields

from warren.model.declarations import Ownership

_OTHER_COMMANDS = {
    "prune_volumes": "warren volume rm",
    "move_volumes": "warren node drain --move-volumes",
}
"""What to use instead in a command that lacks the option."""
_OPTION = "|".join((*(each.name for each in fields(Ownership)), "force", *_OTHER_COMMANDS))
_MENTION = re.compile(rf"\b(set|use|requires|required with|combined with) ({_OPTION})(?![\w.-])")
_PATH = re.compile(rf"^({_OPTION})(?=: )")


def for_command(text: str, options: argparse.Namespace) -> str:
    """Returns the text with flags such as `--take-over` in place of option names."""

    def flag(name: str) -> str:
        return f"--{name.replace('_', '-')}" if name in options else _OTHER_COMMANDS.get(name, name)

    def mention(found: re.Match[str]) -> str:
        verb, name = found.groups()
        return found[0] if flag(name) == name else f"{verb.replace('set', 'use')} {flag(name)}"

    if not _MENTION.search(text):
        return text  # A message can also start with the name of a service, such as `owner`.
    return _PATH.sub(lambda found: flag(found[0]), _MENTION.sub(mention, text))
