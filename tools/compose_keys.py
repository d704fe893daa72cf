#!/usr/bin/env python3
"""Writes the tables of Compose keys into docs/deploy/compose.md. `tools/generate` runs it.

The data is in `agent/warren/compose/converting/keys.py`, which the converter also uses. A test
fails if the page is outdated.
"""

from collections.abc import Iterator, Mapping
from pathlib import Path

from warren.compose.converting.keys import DEPLOY, FILE, SERVICE, KeySupport, Support

PAGE = Path(__file__).resolve().parent.parent / "docs/deploy/compose.md"
HEADING = "\n## Supported keys\n"


def main() -> None:
    PAGE.write_text(fresh(PAGE.read_text()))


def fresh(page: str) -> str:
    """Returns the page with everything after the heading regenerated."""
    before, _, _ = page.partition(HEADING)
    parts = (
        ("Service keys", SERVICE),
        ("Keys under `deploy`", DEPLOY),
        ("Top-level keys", FILE),
    )
    tables = "".join(f"\n### {title}\n\n{_table(keys)}" for title, keys in parts)
    return f"{before}{HEADING}{tables}"


def _table(keys: Mapping[str, KeySupport]) -> str:
    return "".join(
        f"{line}\n" for line in ("| Key | Support | Details |", "|---|---|---|", *_rows(keys))
    )


def _rows(keys: Mapping[str, KeySupport]) -> Iterator[str]:
    """Yields one row for each group of keys that are treated alike."""
    rows: dict[KeySupport, list[str]] = {}
    for name, key in sorted(keys.items()):
        rows.setdefault(key, []).append(f"`{name}`")
    for key, names in rows.items():
        text = f"`{key.text}`" if key.support is Support.DIRECT else key.text
        if key.accepted_values:
            text += f"; `{key.accepted_values[0]}` is accepted"
        yield f"| {', '.join(names)} | {key.support.value} | {text} |"


if __name__ == "__main__":
    main()
