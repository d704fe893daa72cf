"""Selects the page of a list that a request asks for.

Lists are sorted by name, and a page token is the last name of the previous page. Any manager can
therefore continue a list, and none keeps anything between pages. Each page shows the state at the
time of its own call.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable

from warren.model.errors import InvalidInput

PAGE_TASKS_MAX = 5000
"""The number of tasks after which a page ends early, which bounds the size of a response."""


def select(
    names: Iterable[str], size: int, token: str, tasks_of: Callable[[str], int] = lambda _: 0
) -> tuple[list[str], str]:
    """Returns the names on a page and the token of the next page, which is empty after the last.

    A `size` of 0 selects all remaining names, as clients that do not know pages expect.
    """
    if size < 0:
        raise InvalidInput("must not be negative", path="page_size")
    ordered = sorted(names)
    remaining = ordered[bisect_right(ordered, token) :]
    tasks = 0
    for count, name in enumerate(remaining[:-1] if size else (), 1):
        tasks += tasks_of(name)
        if count == size or tasks >= PAGE_TASKS_MAX:
            return remaining[:count], name
    return remaining, ""
