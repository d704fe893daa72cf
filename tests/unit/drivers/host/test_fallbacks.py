"""Tests how drivers report that they do less than they should."""

from warren.drivers.host import fallbacks


def test_a_fallback_is_logged_once_for_each_cause(caplog, tmp_path):
    for cause in ("first", "second", "first"):
        fallbacks.report(str(tmp_path), cause)

    assert caplog.messages == [f"fallback: {tmp_path}: first", f"fallback: {tmp_path}: second"]


def test_an_unreadable_file_is_reported_and_a_missing_one_is_not(caplog, tmp_path):
    for path in (tmp_path / "missing", tmp_path):
        with fallbacks.on_os_error(str(path)):
            path.read_text()

    assert caplog.messages == [f"fallback: {tmp_path}: Is a directory"]
