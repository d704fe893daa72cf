"""Reads and formats the baseline: the YAML file that lists the accepted findings."""

import re
from pathlib import Path

import yaml

from warren.core.security.reports import Baseline, Key
from warren.model import manifest_text
from warren.model.errors import InvalidInput

_HEADER = """\
# The accepted findings of `warren security check` and audit.yml. Say why in `reason`, which is kept
# when this file is written again. Comments are not.
"""
_KEYS = ("check", "object", "item", "reason")


def read(path: Path) -> Baseline:
    """Returns the entries of a file. Raises InvalidInput if it is missing or malformed."""
    try:
        text = manifest_text.decode(path.read_bytes(), str(path))
        # This loader reads every value as text, so that a reason such as `no` stays as it is.
        document = yaml.load(text, Loader=getattr(yaml, "CBaseLoader", yaml.BaseLoader))
    except OSError as error:
        raise InvalidInput(f"cannot read the baseline: {error.strerror}", path=str(path)) from None
    except yaml.YAMLError as error:
        reason = " ".join(str(error).replace('in "<unicode string>", ', "at ").split())
        raise InvalidInput(f"is not valid YAML: {reason}", path=str(path)) from None
    if document is None:
        return {}
    if not isinstance(document, dict) or list(document) != ["accepted"]:
        raise InvalidInput("is not a baseline: its only key must be accepted", path=str(path))
    entries = document["accepted"] or []
    if not isinstance(entries, list):
        raise InvalidInput("must be a list", path=f"{path}: accepted")
    return dict(_entry(each, f"{path}: accepted[{index}]") for index, each in enumerate(entries))


def text_of(baseline: Baseline) -> str:
    """Returns the content of the file, sorted and without dates, so that diffs are small."""
    entries = [
        {"check": check, "object": subject, **({"item": item} if item else {}), "reason": reason}
        for (check, subject, item), reason in sorted(baseline.items())
    ]
    dumper = getattr(yaml, "CSafeDumper", yaml.SafeDumper)
    text = yaml.dump({"accepted": entries}, Dumper=dumper, sort_keys=False, allow_unicode=True)
    return _HEADER + text


def _entry(entry: object, path: str) -> tuple[Key, str]:
    if not isinstance(entry, dict) or not all(isinstance(each, str) for each in entry.values()):
        raise InvalidInput(f"must be a mapping with text for {', '.join(_KEYS)}", path=path)
    for key in entry:
        if key not in _KEYS:
            raise InvalidInput(f"unknown key {key}; valid keys are {', '.join(_KEYS)}", path=path)
    check, subject = entry.get("check", "").strip().upper(), entry.get("object", "").strip()
    if not re.fullmatch(r"[A-Z]+-\d\d", check) or not subject:
        raise InvalidInput(
            "needs a check such as SVC-01 and an object such as service web", path=path
        )
    return (check, subject, entry.get("item", "")), entry.get("reason", "")
