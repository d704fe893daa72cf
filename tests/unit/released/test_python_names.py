"""Every public Python name of a release can still be imported and called as before."""

import ast
import contextlib
import importlib
import inspect
from pathlib import Path

import pytest

RELEASED = Path(__file__).parents[2] / "released"
MISSING = object()


def resolve(name):
    """Returns the object for `module:name`, or MISSING."""
    module, _, attribute = name.partition(":")
    try:
        return getattr(importlib.import_module(module), attribute, MISSING)
    except ModuleNotFoundError:
        return MISSING


@pytest.mark.parametrize("release", ["c011b27", "4087e76", "fde201a"])
def test_every_released_name_can_be_imported(release):
    names = (RELEASED / release / "python-names.txt").read_text().split()

    missing = [name for name in names if resolve(name) is MISSING]

    assert names
    assert missing == []


def interface(value):
    """Returns a callable's parameters, and a class's own public members with theirs."""
    words = set()
    with contextlib.suppress(TypeError, ValueError):
        words |= {f"({name})" for name in inspect.signature(value).parameters if name != "self"}
    for base in value.__mro__ if inspect.isclass(value) else ():
        for name, member in vars(base).items() if base.__module__.startswith("warren.") else ():
            if not name.startswith("_"):
                words |= {name, *(name + word for word in interface(member))}
    return words


@pytest.mark.parametrize("release", ["4087e76", "fde201a"])
def test_released_functions_and_classes_keep_their_parameters_and_members(release):
    lines = (RELEASED / release / "python-interfaces.txt").read_text().splitlines()
    released = {name: set(words) for name, *words in map(str.split, lines)}

    lost = {name: words - interface(resolve(name)) for name, words in released.items()}

    assert released
    assert {name: words for name, words in lost.items() if words} == {}


HOST_CODE = [
    *(
        f"plugins/modules/warren_{name}.py"
        for name in (
            "backup",
            "cluster",
            "cluster_info",
            "mesh",
            "node",
            "recovery",
            "restore",
            "volume_backup",
            "volume_restore",
        )
    ),
    "plugins/module_utils/membership.py",
    "plugins/module_utils/volume_transfer.py",
    "plugins/module_utils/warren.py",
    "roles/reset/files/remove_tasks.py",
]
"""The code that playbooks run with the Python of the installed agent."""


def used_names(path):
    """Yields `module:name` for each import from the package and each attribute of one."""
    tree = ast.parse(path.read_text())
    imported = {
        alias.asname or alias.name: (node.module, alias.name)
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom) and node.module.split(".")[0] == "warren"
        for alias in node.names
    }
    yield from (":".join(name) for name in imported.values())
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute) and getattr(node.value, "id", "") in imported:
            yield f"{'.'.join(imported[node.value.id])}:{node.attr}"


@pytest.mark.parametrize("path", HOST_CODE)
def test_code_that_runs_on_hosts_uses_the_released_name_of_a_renamed_object(path):
    """A cluster must be recoverable from a newer checkout before its agents are upgraded."""
    released = set((RELEASED / "4087e76" / "python-names.txt").read_text().split())
    definitions = {id(value) for value in map(resolve, released) if callable(value)}

    renamed = [
        name
        for name in used_names(RELEASED.parents[1] / path)
        if name not in released
        and id(value := resolve(name)) in definitions
        and f"{value.__module__}:{value.__name__}" not in released
    ]

    assert renamed == []
