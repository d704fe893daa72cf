"""Parses options such as `-e NAME=VALUE` and `-e NAME`, as Docker does."""

import os
from collections.abc import Sequence

from warren.model.errors import InvalidInput


def parse(texts: Sequence[str], option: str) -> dict[str, str]:
    """Returns the variables. A name alone gets its local value, and is left out if it has none."""
    found = {}
    for number, text in enumerate(texts, 1):
        name, separator, value = text.partition("=")
        if not name:
            raise InvalidInput(f"expected NAME=VALUE or NAME in argument {number}", path=option)
        if separator or name in os.environ:
            found[name] = value if separator else os.environ[name]
    return found
