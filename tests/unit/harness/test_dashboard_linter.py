"""Tests the linter of the dashboard's JavaScript."""

import pytest

from tools import lint_dashboard


@pytest.mark.parametrize(
    ("source", "count"),
    [("document.title = 1;", 0), ("documnet.title = 1;", 1), ("const unused = 1;", 1), ("if (", 1)],
)
def test_it_knows_the_browser_and_reports_mistakes(tmp_path, source, count):
    (tmp_path / "page.js").write_text(source)

    assert len(lint_dashboard.problems(tmp_path)) == count
