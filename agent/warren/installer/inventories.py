"""Reads and extends an inventory directory.

Ansible reads the inventory, so it can have any form. New hosts go into `hosts.yml`, and variables
into `group_vars/all.yml`. What cannot be added to these files safely goes into a new one.
"""

import itertools
import json
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from warren import files
from warren.installer import inventory_text
from warren.installer.plans import GROUPS, MANAGERS, WORKERS, Additions, Inventory
from warren.installer.playbooks import Ansible, error_line
from warren.model.errors import FailedPrecondition, InvalidInput

_PLACEHOLDER = "warren-init-placeholder"
"""A worker that exists only while the inventory is read, to see what a new one would inherit."""


def read(directory: Path, ansible: Ansible) -> Inventory:
    """Reads the inventory. A directory that is missing, or has only variables, has no hosts."""
    if not directory.exists():
        return Inventory()
    if not directory.is_dir():
        raise InvalidInput(f"{directory} is a file: pass an inventory's directory")
    # Ansible would run every executable file of a directory that is not an inventory.
    sources = _sources(directory)
    if sources and not any(MANAGERS in text_of(each) for each in sources if each.is_file()):
        raise InvalidInput(
            f"{directory} is neither empty nor an inventory with the group {MANAGERS}: pass "
            "another directory with --inventory"
        )
    listed = _list(directory, ansible, strict=bool(sources))
    variables = listed["_meta"]["hostvars"]
    return Inventory(
        hosts={name: variables.get(name, {}) for name in _members(listed, "all")},
        groups={group: _members(listed, group) for group in GROUPS},
        inherited=variables.get(_PLACEHOLDER, {}),
    )


def edits(directory: Path, additions: Additions) -> dict[Path, str]:
    """Returns the new text of each file that the additions change or create."""
    changed: dict[Path, str] = {}
    groups, variables = additions.groups, additions.variables
    path = directory / "group_vars/all.yml"
    # Ansible reads only one of all, all.yml, all.yaml and all.json.
    if variables and set(directory.glob("group_vars/all*")) <= {path}:
        before = text_of(path) or inventory_text.VARIABLES_HEADER
        if text := inventory_text.with_variables(before, variables):
            changed[path], variables = text, {}
    path = directory / "hosts.yml"
    if groups and path.exists() and (text := inventory_text.with_hosts(text_of(path), groups)):
        changed[path], groups = text, {}
    if rest := Additions(groups=groups, variables=variables):
        numbered = (directory / f"hosts-{number}.yml" for number in itertools.count(2))
        free = next(each for each in itertools.chain([path], numbered) if not each.exists())
        changed[free] = inventory_text.standalone(rest)
    return changed


def write(changed: Mapping[Path, str]) -> None:
    """Writes each file atomically. An existing one keeps its mode, and a link keeps its target."""
    for path, text in changed.items():
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            mode = path.stat().st_mode & 0o777 if path.exists() else 0o600
            files.write_atomic(path.resolve(), text.encode(errors="surrogateescape"), mode=mode)
        except OSError as error:
            raise FailedPrecondition(f"cannot write {path}: {error.strerror}") from error


def text_of(path: Path) -> str:
    """Returns a file's text with its line endings, or an empty string if it does not exist."""
    try:
        return path.read_bytes().decode(errors="surrogateescape")
    except FileNotFoundError:
        return ""
    except OSError as error:
        raise FailedPrecondition(f"cannot read {path}: {error.strerror}") from error


def _sources(directory: Path) -> list[Path]:
    """Returns the entries that can define hosts."""
    others = (".", "group_vars", "host_vars", "README")
    return [each for each in directory.glob("*") if not each.name.startswith(others)]


def _list(directory: Path, ansible: Ansible, *, strict: bool) -> Any:
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as extra:
        extra.write(f"{WORKERS}: {{hosts: {{{_PLACEHOLDER}: {{}}}}}}")
        extra.flush()
        done = subprocess.run(
            [ansible.program("ansible-inventory"), "--list", "-i", directory, "-i", extra.name],
            env={
                **ansible.environment(),
                "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED": str(strict),
            },
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
    if done.returncode:
        raise InvalidInput(f"cannot read the inventory {directory}: {error_line(done.stderr)}")
    return json.loads(done.stdout, object_hook=lambda found: found.get("__ansible_unsafe", found))


def _members(listed: Mapping[str, Any], group: str) -> list[str]:
    entry = listed.get(group, {})
    nested = (host for child in entry.get("children", ()) for host in _members(listed, child))
    hosts = dict.fromkeys([*entry.get("hosts", ()), *nested])
    return [host for host in hosts if host != _PLACEHOLDER]
