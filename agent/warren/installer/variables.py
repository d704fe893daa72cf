"""Parses the `-e` options of the commands that run a playbook."""

import re
import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import yaml

from warren.model import yaml_errors
from warren.model.errors import InvalidInput

_NAME = re.compile(r"[A-Za-z_]\w*", re.ASCII)
_ASSIGNMENT = re.compile(r"([A-Za-z_]\w*)=(.*)", re.ASCII | re.DOTALL)
_NOT_TEXT = re.compile(r"true|false|0|[1-9][0-9]*|\[.*\]|\{(?![{%#]).*\}", re.DOTALL)
_SECRET = re.compile(r".*_(pass|password|passphrase|unlock_key|token)")


def parse(options: Sequence[str]) -> dict[str, Any]:
    """Parses `NAME=VALUE`, `@FILE` and inline mappings, as `ansible-playbook -e` takes them."""
    found: dict[str, Any] = {}
    for text in options:
        found |= _parse_option(text)
    for name in found:
        if not isinstance(name, str) or not _NAME.fullmatch(name):
            raise InvalidInput(f"{name!r} is not a variable name", path="-e")
        if _SECRET.fullmatch(name):
            raise InvalidInput(
                f"{name} would be saved as plain text: put it in the inventory with Ansible Vault, "
                "or use --ask-become-pass for a sudo password and --passphrase-file for a backup",
                path="-e",
            )
    # The inventory must work from any directory.
    bundle = found.get("warren_bundle")
    if isinstance(bundle, str) and bundle and "{" not in bundle:
        found["warren_bundle"] = str(Path(bundle).expanduser().absolute())
    return found


def _parse_option(text: str) -> dict[str, Any]:
    if text.startswith("@"):
        try:
            return _mapping(Path(text[1:]).read_text(encoding="utf-8-sig"), text[1:])
        except OSError as error:
            raise InvalidInput(f"cannot read: {error.strerror}", path=text[1:]) from error
        except UnicodeDecodeError:
            raise InvalidInput("is not UTF-8 text", path=text[1:]) from None
    if text.startswith("{"):
        return _mapping(text, "-e")
    whole = _ASSIGNMENT.fullmatch(text)
    if not whole:
        raise InvalidInput(f"expected NAME=VALUE or @FILE, got {text!r}", path="-e")
    try:
        words = [_ASSIGNMENT.fullmatch(word) for word in shlex.split(text)]
    except ValueError:
        words = [None]
    # Ansible takes several assignments in one option, but `a=-o B=c` means options for ssh.
    is_one_value = not all(words) or whole[2].startswith("-") or _NOT_TEXT.fullmatch(whole[2])
    assignments = [whole] if is_one_value else words
    return {each[1]: _value(each[2]) for each in assignments if each}


def _value(text: str) -> Any:
    return _load(text, "-e") if _NOT_TEXT.fullmatch(text) else text


def _mapping(text: str, source: str) -> dict[str, Any]:
    data = _load(text, source)
    if not isinstance(data, dict):
        raise InvalidInput("expected a mapping of variables", path=source)
    return data


def _load(text: str, source: str) -> Any:
    with yaml_errors.explained(text, source):
        return yaml.safe_load(text)
