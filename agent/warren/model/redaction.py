"""Redacts fields that may hold credentials from text that is sent outside the cluster.

Events are posted to chats, and plans to pull requests. Both name such a field without its values. A
user who reads the object itself, or its diff, sees the values.
"""

import re
from dataclasses import replace

from warren.model.services import HIDDEN
from warren.model.views import Change

_SENSITIVE = re.compile(
    r"^spec($|[.\[])|"  # The spec of a custom resource can hold anything.
    r"(^|\.)(env|args|command|labels|options|\w*headers|cookies|url|http\.path)($|[.\[])"
)


def is_sensitive(change: Change) -> bool:
    """Returns True if the changed field, or a field that contains it, may hold credentials."""
    return _SENSITIVE.search(change.path) is not None


def redact(change: Change) -> Change:
    """Returns the change with `(hidden)` in place of each non-empty sensitive value."""
    if not is_sensitive(change):
        return change
    return replace(change, before=change.before and HIDDEN, after=change.after and HIDDEN)
