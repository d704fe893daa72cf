"""Checks that readers can find every page of the docs, and that table columns have headings."""

import re
from itertools import pairwise
from pathlib import Path

import pytest

from tools import navigation
from tools.navigation import DOCS

ROOT = DOCS.parent
SECTIONS = navigation.sections()
PAGES = [page for pages in SECTIONS.values() for page in pages.values()]
_CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
_DELIMITER_ROW = re.compile(r"\|(\s*:?-+:?\s*\|)+")


def test_the_index_lists_every_page_once():
    pages = {path.relative_to(DOCS).as_posix() for path in DOCS.rglob("*.md")} - {"README.md"}

    assert sorted(PAGES) == sorted(page for page in pages if "/decisions/0" not in page)


def test_each_section_of_the_index_is_one_folder():
    folders = [
        {str(Path(page).parent).removesuffix("/decisions") for page in pages.values()}
        for pages in SECTIONS.values()
    ]

    assert [each for each in folders if len(each) != 1] == []
    assert len(set.union(*folders)) == len(folders)


@pytest.mark.parametrize("page", [page for page in PAGES if not page.endswith("README.md")])
def test_a_file_name_consists_of_words_from_the_title(page):
    title = re.search(r"^# (.*)", (DOCS / page).read_text(), re.MULTILINE)[1]
    letters = title.lower().replace(" ", "")

    # The first five letters match `upgrading` with "Upgrade".
    assert [word for word in Path(page).stem.split("-") if word[:5] not in letters] == []


def test_every_redirect_leads_from_a_former_page_to_an_existing_one():
    redirects = navigation.redirects()

    assert redirects["mesh.md"] == "networking/wireguard.md"
    assert [old for old in redirects if (DOCS / old).exists()] == []
    assert [new for new in redirects.values() if not (DOCS / new).exists()] == []


def test_the_decision_index_links_to_every_decision() -> None:
    decisions = {path.name for path in (DOCS / "internals/decisions").glob("*.md")} - {"README.md"}

    assert decisions - linked_from(DOCS / "internals/decisions/README.md") == set()


def test_every_table_column_has_a_heading() -> None:
    headers = [
        (str(page.relative_to(ROOT)), header)
        for page in (ROOT / "README.md", *sorted(DOCS.rglob("*.md")))
        for header in table_headers(page)
    ]

    assert headers
    assert [(page, header) for page, header in headers if re.search(r"\|\s*\|", header)] == []


def linked_from(page: Path) -> set[str]:
    return set(re.findall(r"\]\(([^)#]+)", page.read_text()))


def table_headers(page: Path) -> list[str]:
    lines = [line.strip() for line in _CODE_BLOCK.sub("", page.read_text()).splitlines()]
    return [line for line, below in pairwise(lines) if _DELIMITER_ROW.fullmatch(below)]
