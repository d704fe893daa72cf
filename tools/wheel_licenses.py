"""Checks that a release can publish a wheel without publishing its sources as well."""

import email
import re
import zipfile
from email.message import Message
from pathlib import Path

PERMISSIVE = frozenset(
    {"Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT", "MIT-0", "PSF-2.0"}
    | {"Apache Software License", "BSD License", "MIT License"}  # the names in classifiers
)
NEED_ONLY_THEIR_FILES = frozenset({"MPL-2.0", "Mozilla Public License 2.0 (MPL 2.0)"})
"""These require the sources of the covered files, which a pure Python wheel consists of."""
OWN = "warren_cluster"


def problem(wheel: Path) -> str:
    """Returns the reason why the wheel cannot be published, or an empty string."""
    with zipfile.ZipFile(wheel) as archive:
        names = archive.namelist()
        (path,) = (name for name in names if re.fullmatch(r"[^/]+\.dist-info/METADATA", name))
        metadata = email.message_from_bytes(archive.read(path))
    allowed = PERMISSIVE | NEED_ONLY_THEIR_FILES if wheel.name.endswith("-any.whl") else PERMISSIVE
    choices = _choices(metadata)
    if not any(choice and choice <= allowed for choice in choices):
        named = " or ".join(" and ".join(sorted(choice)) for choice in choices)[:80]
        return f"{wheel.name}: its license ({named or 'none'}) may require its sources"
    if libraries := [name for name in names if re.match(r"[^/]+\.libs/.", name)]:
        return f"{wheel.name}: contains {libraries[0]}, which has a license of its own"
    has_text = any(re.search(r"\.dist-info/.*(LICEN[CS]E|COPYING)", name) for name in names)
    if not has_text and not wheel.name.startswith(f"{OWN}-"):
        return f"{wheel.name}: lacks the text of its license"
    return ""


def _choices(metadata: Message) -> list[set[str]]:
    """Returns the alternative sets of licenses. With parentheses, every license is required."""
    expression = metadata["License-Expression"]
    if expression and "(" in expression:
        return [set(re.split(r" (?:AND|OR) ", re.sub(r"[()]", "", expression)))]
    if expression:
        return [set(choice.split(" AND ")) for choice in expression.split(" OR ")]
    classifiers = (each for each in metadata.get_all("Classifier", []) if each.startswith("Licen"))
    named = {each.rpartition(" :: ")[2] for each in classifiers}
    return [named or set(metadata.get_all("License", []))]
