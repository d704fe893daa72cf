"""Decides which fields may hold credentials, and hides their values in text for people.

Events are posted to chats, plans to pull requests, and errors end up in CI logs. All of them name
such a field without its value. A user who reads the object itself sees the values.
"""

import re
from collections.abc import Mapping
from dataclasses import asdict, replace
from typing import Any

from warren.model.services import HIDDEN
from warren.model.views import Change

_FIELDS = r"env|args|command|labels|options|\w*headers|cookies|url|http\.path"
SENSITIVE = re.compile(
    r"^spec($|[.\[])|"  # The spec of a custom resource can hold anything.
    r"^(?!schema\b|(.*\.)?secrets\[\d+\]\.env$)"  # These have only names.
    rf"(.*\.)?({_FIELDS}|pinned_clients)($|[.\[])"
)
"""Matches the path of such a field within its object. The dashboard's `diff.js` has a copy."""
_SENSITIVE_INPUT = re.compile(
    rf"\.({_FIELDS}|environment|entrypoint|healthcheck\.test)($|[.\[])|"
    r"\.(value|value_base64|password|key)$"
)
"""Adds Compose's names for these fields, and the secret values, which no stored object shows."""
_KEY = re.compile(r"[\w./-]*")
COMMA_ADVICE = "if it is a part of that value, put the value in quotes"


def is_sensitive(change: Change) -> bool:
    """Returns True if the changed field, or a field that contains it, may hold credentials."""
    return SENSITIVE.match(change.path) is not None


def redact(change: Change) -> Change:
    """Returns the change with `(hidden)` in place of each non-empty sensitive value."""
    if not is_sensitive(change):
        return change
    return replace(change, before=change.before and HIDDEN, after=change.after and HIDDEN)


def redact_data(data: Any, path: str = "") -> Any:
    """Hides the sensitive strings in an object as plain data, and in the changes that it has."""
    if isinstance(data, Mapping):
        if data.keys() == {"path", "before", "after"} and not SENSITIVE.match(path):
            return asdict(redact(Change(**data)))
        prefix = f"{path}." if path else ""
        return {key: redact_data(each, f"{prefix}{key}") for key, each in data.items()}
    if isinstance(data, list | tuple):
        return [redact_data(each, f"{path}[{index}]") for index, each in enumerate(data)]
    return HIDDEN if data and isinstance(data, str) and SENSITIVE.match(path) else data


def is_sensitive_input(path: str) -> bool:
    """Returns True if an error must not repeat the value at a path such as `web.env.TOKEN`."""
    return _SENSITIVE_INPUT.search(path) is not None


def sensitive_key_before(key: str, entries: Mapping[str, object], path: str) -> str:
    """Returns the key whose sensitive value `key` may be a part of, or an empty string.

    YAML reads `{value: a,b}` as the keys `value` and `b`.
    """
    earlier = list(entries)[: list(entries).index(key)]
    last = next((each for each in reversed(earlier) if entries[each] is not None), "")
    is_scalar = isinstance(entries.get(last), str | int | float)
    return shown_key(last) if is_scalar and is_sensitive_input(f"{path}.{last}") else ""


def shown_key(key: str) -> str:
    """Returns an invalid key without the value that `NAME=value` or `name:value` has made a part
    of it.
    """
    end = len(_KEY.findall(key)[0]) + 1
    return key if end >= len(key) else f"{key[:end]}…"
