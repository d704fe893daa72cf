"""Every public Python name of a release can still be imported and called as before."""

import contextlib
import enum
import importlib
import inspect
from pathlib import Path

import pytest

RELEASED = Path(__file__).parents[2] / "released"
MISSING = object()
ENUM_PARAMETERS = ("value", "names", "module", "qualname", "type", "start", "boundary")
"""What Python 3.11, which recorded the interfaces, reports for every enum."""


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
    words = {f"({name})" for name in ENUM_PARAMETERS if isinstance(value, enum.EnumType)}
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
