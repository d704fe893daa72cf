# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses lists and mappings that a user typed into a survey or after `-e name=`.

YAML would change such text: `1.10` becomes 1.1, `no` becomes false, and ` #` starts a comment. It
therefore only parses answers that look like YAML, and leaves the text in them as it was typed.
"""

from __future__ import annotations

import re
from typing import Any

import yaml
from ansible_collections.warren.core.plugins.plugin_utils.typed import DATA, MISREAD, TEXT

_COMMENTS = r"\s*(?:#.*\n\s*)*"
_YAML_LIST = re.compile(r"\s*(?:\[|-\s)")
_YAML = re.compile(rf"{_COMMENTS}(?:[\[{{]|-\s|---\s|[^\s,=]+:(?:\s|$))")
_PAIRS = re.compile(rf"{_COMMENTS}[^\s=:#\[{{]+ *=")
_QUOTED = re.compile(r"""("(?:[^"\\]|\\.)*"|'(?:[^']|'')*')""")
_ELEMENT = re.compile(
    rf"""\s*(
        (?: {_QUOTED.pattern} | \{{.*\}} ) (?= \s*(?:,|$) )  # quoted text, or a JSON object
      | -[^\s,=]*= (?: [^,] | ,(?=[^\s-]) )*                 # --tables=a,b
      | [^,]+
    )""",
    re.VERBOSE,
)
_PAIR = re.compile(
    r"""\s*(
        [^=]*=[^,=]* (?= ,[\w./-]+= )      # A=1 in A=1,B=2
      | .+? (?= ,\s+[\w./-]+\ *= | ,?$ )   # other commas belong to the value: DN=cn=a,dc=b
    ),?""",
    re.VERBOSE,
)
_TAG = "tag:yaml.org,2002:"


def parse_list(text: str, *, verbatim: bool) -> Any:
    """Parses YAML, or elements separated by commas or lines. YAML may also yield a mapping.

    With `verbatim`, the elements are arguments, so they may look like mappings and contain commas.
    """
    if (_YAML_LIST if verbatim else _YAML).match(text):
        return _load(text, verbatim=verbatim)
    lines = _lines(text)
    if not verbatim or len(lines) == 1:
        lines = [found[1].strip() for line in lines for found in _ELEMENT.finditer(line)]
    return [_unquoted(each) for each in lines if each]


def parse_mapping(text: str, *, verbatim: bool) -> Any:
    """Parses `NAME=value` pairs separated by commas or lines, or else YAML."""
    if not _PAIRS.match(text):
        return _load(text, verbatim=verbatim)
    lines = _lines(text)
    if len(lines) == 1:
        lines = _PAIR.findall(lines[0])
    pairs = (line.split("=", 1) for line in lines if not line.startswith("#"))
    return {name.strip(): value.strip() for name, value in pairs}


def _lines(text: str) -> list[str]:
    """Returns the lines that are not blank. Lines that all continue with a comma are joined."""
    lines = [line.strip() for line in text.split("\n") if line.strip()]
    return [" ".join(lines)] if all(line.endswith(",") for line in lines[:-1]) else lines


def _unquoted(text: str) -> str:
    return str(yaml.safe_load(text)) if _QUOTED.fullmatch(text) else text


def _load(text: str, *, verbatim: bool) -> Any:
    loader = yaml.SafeLoader(text)
    root = loader.get_single_node()
    if root is None:
        return None
    if isinstance(root, yaml.SequenceNode):
        for element in root.value:  # These are names, paths or manifests.
            _keep_text(element, verbatim=verbatim or isinstance(element, yaml.ScalarNode))
    else:
        _keep_text(root, verbatim=verbatim)
    return loader.construct_document(root)


def _keep_text(node: yaml.Node, text_keys: tuple[str, ...] = TEXT, *, verbatim: bool) -> None:
    """Tags scalars as strings by the rules that `typed.py` applies to the arguments of a task."""
    if isinstance(node, yaml.SequenceNode):
        for element in node.value:
            _keep_text(element, text_keys, verbatim=verbatim)
    elif isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            _keep_text(key, verbatim=key.tag != f"{_TAG}merge")
            holds_text = key.value in text_keys and value.tag != f"{_TAG}null"
            inner_keys = () if key.value in DATA else text_keys
            _keep_text(value, inner_keys, verbatim=verbatim or holds_text)
    elif verbatim or MISREAD.fullmatch(node.value):
        node.tag = f"{_TAG}str"
