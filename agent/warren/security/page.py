"""Formats a security report as one HTML page without scripts or external resources.

The page is built as a tree of elements, so all text is escaped when it is serialized.
"""

from collections.abc import Iterable, Sequence
from xml.etree.ElementTree import Element, SubElement, tostring

from warren.core.security.checks import CHECKS
from warren.core.security.reports import Report
from warren.model.units import format_time
from warren.security import formats

_STYLE = """
:root { color-scheme: light dark; font: 15px/1.5 system-ui, sans-serif; }
body { max-width: 64rem; margin: 2rem auto; padding: 0 1rem; }
h2 { margin-top: 2.5rem; }
h3 { margin: 2rem 0 0; }
p { margin: .3rem 0; }
table { width: 100%; border-collapse: collapse; margin-top: .5rem; }
th, td { padding: .3rem .6rem; border-bottom: 1px solid #8884; text-align: left;
  vertical-align: top; overflow-wrap: break-word; }
.findings { table-layout: fixed; }
.findings th:first-child { width: 22%; }
code { background: #8882; padding: 0 .2rem; border-radius: 3px; }
.label { color: #fff; background: #5c6370; border-radius: 3px; padding: .1rem .5rem;
  margin-right: .5rem; font-size: .8rem; text-transform: uppercase; vertical-align: middle; }
.high, .failed { background: #b3261e; }
.medium, .incomplete { background: #9a5b00; }
.passed { background: #1b6e37; }
"""
_POLICY = "default-src 'none'; style-src 'unsafe-inline'"


def to_html(report: Report) -> str:
    """Returns the page."""
    html = Element("html", lang="en")
    head, title = _add(html, "head"), f"Security check of {report.cluster or 'the hosts'}"
    SubElement(head, "meta", charset="utf-8")
    SubElement(head, "meta", {"http-equiv": "Content-Security-Policy", "content": _POLICY})
    SubElement(head, "meta", name="viewport", content="width=device-width, initial-scale=1")
    _add(head, "title", title)
    _add(head, "style", _STYLE)
    body = _add(html, "body")
    _label(_add(body, "h1"), report.result, title)
    _add(body, "p", formats.summary(report))
    _add(body, "p", f"Checked at {format_time(report.checked_at)}")
    _new_findings(body, report)
    _other_sections(body, report)
    return f"<!DOCTYPE html>\n{tostring(html, encoding='unicode', method='html')}\n"


def _new_findings(body: Element, report: Report) -> None:
    _add(body, "h2", "New findings" if report.new else "No new findings")
    for check, fixes in formats.by_check(report.new):
        _label(_add(body, "h3"), check.severity.value, f"{check.id}: {check.title}")
        _add(body, "p", check.why)
        table = _table(body, ("Object", "Finding", "Fix"), ())
        table.set("class", "findings")
        for fix, findings in fixes.items():
            rows = [_row(table, "td", (each.object, each.message)) for each in findings]
            cell = SubElement(rows[0], "td", rowspan=str(len(rows)))
            for index, part in enumerate(fix.split("`")):
                _add(cell, "code" if index % 2 else "span", part)


def _other_sections(body: Element, report: Report) -> None:
    not_run = [
        (formats.id_ranges(n.checks), ", ".join(objects) or "all", "Error: " * n.error + n.reason)
        for n, objects in formats.by_reason(report.not_run)
    ]
    accepted = [(f.check, f.object, f.message, report.baseline[f.key]) for f in report.accepted]
    statuses = [
        (check, CHECKS[check].severity.value, CHECKS[check].title, status)
        for check, status in report.statuses().items()
    ]
    sections: Iterable[tuple[str, Sequence[str], Sequence[Sequence[str]]]] = (
        ("Not run", ("Checks", "Objects", "Reason"), not_run),
        ("Accepted in the baseline", ("Check", "Object", "Finding", "Reason"), accepted),
        ("Fixed since the baseline", ("Check", "Object", "Item"), report.fixed),
        ("All checks", ("Check", "Severity", "Condition", "Status"), statuses),
    )
    for title, headings, rows in sections:
        if rows:
            _add(body, "h2", title)
            _table(body, headings, rows)


def _table(parent: Element, headings: Sequence[str], rows: Iterable[Sequence[str]]) -> Element:
    table = _add(parent, "table")
    _row(table, "th", headings)
    for row in rows:
        _row(table, "td", row)
    return table


def _row(table: Element, tag: str, cells: Sequence[str]) -> Element:
    row = _add(table, "tr")
    row.tail = "\n"
    for text in cells:
        _add(row, tag, text)
    return row


def _label(heading: Element, label: str, text: str) -> None:
    span = SubElement(heading, "span", {"class": f"label {label}"})
    span.text, span.tail = label, text


def _add(parent: Element, tag: str, text: str = "") -> Element:
    element = SubElement(parent, tag)
    element.text = text
    return element
