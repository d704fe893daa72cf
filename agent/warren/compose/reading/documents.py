"""Parses a Compose file into plain data, and records the location of each key.

Variables are interpolated while parsing, because values can only be validated afterwards. The paths
tagged `!reset` or `!override` are recorded here, and removed from earlier files when the files are
merged. Expanding anchors must not produce more than `VALUES_MAX` values.
"""

import re
from collections.abc import Mapping
from dataclasses import field
from typing import Any, NoReturn

import yaml

from warren.compose.project import Note, SourceLocation
from warren.compose.reading.interpolation import InterpolationError, interpolate
from warren.compose.reading.locations import one_line
from warren.compose.reading.scalars import parse_scalar
from warren.model import redaction, yaml_errors
from warren.model.errors import InvalidInput
from warren.model.records import dataclass

VALUES_MAX = 100_000
"""Compose's own limit on the number of values. An anchor counts each time it is used."""
DEPTH_MAX = 100

_PLAIN = "plain"
_MOUNT_SOURCE = re.compile(r"services\..+\.volumes\[\d+\](\.source)?")
_TAGS = {f"tag:yaml.org,2002:{kind}" for kind in ("int", "float", "bool", "null", "timestamp")}
"""The tags that make a quoted scalar parse as if it were unquoted."""

if yaml.__with_libyaml__:
    _Parser: Any = yaml.cyaml.CParser  # type: ignore[attr-defined]
else:  # The pure Python parser is much slower, but gives the same result.

    class _Parser(  # type: ignore[no-redef]
        yaml.reader.Reader, yaml.scanner.Scanner, yaml.parser.Parser, yaml.composer.Composer
    ):
        def __init__(self, text: str) -> None:
            yaml.reader.Reader.__init__(self, text)
            yaml.scanner.Scanner.__init__(self)
            yaml.parser.Parser.__init__(self)
            yaml.composer.Composer.__init__(self)


class _NodeLoader(_Parser, yaml.resolver.BaseResolver):  # type: ignore[misc]
    """A YAML composer that does not infer types for unquoted scalars."""

    def __init__(self, text: str) -> None:
        _Parser.__init__(self, text)
        yaml.resolver.BaseResolver.__init__(self)

    def resolve(self, *_: object) -> str:
        """Returns a placeholder tag for every node that has no explicit one."""
        return _PLAIN


@dataclass(frozen=True, slots=True, kw_only=True)
class Document:
    """A parsed YAML document."""

    data: dict[str, Any]
    locations: dict[str, SourceLocation] = field(default_factory=dict)
    removed: tuple[tuple[str, ...], ...] = ()
    """The paths that `!reset` or `!override` removes from earlier files."""


def parse_nodes(text: str, file: str) -> tuple[yaml.Node, ...]:
    """Parses a file's YAML documents. Raises InvalidInput with the line of a syntax error."""
    text = text.removeprefix("\ufeff")
    nodes: list[yaml.Node] = []
    with yaml_errors.explained(text, file):
        loader = _NodeLoader(text)
        while loader.check_node():
            nodes.append(loader.get_node())
    return tuple(nodes)


def name_in(nodes: tuple[yaml.Node, ...]) -> str:
    """Returns the top-level `name`, before interpolation."""
    found = ""
    for node in nodes:
        if isinstance(node, yaml.MappingNode):
            for key, value in node.value:
                if key.value == "name" and isinstance(value, yaml.ScalarNode):
                    found = value.value or found
    return found


def document(
    node: yaml.Node, file: str, variables: Mapping[str, str], notes: dict[tuple[str, str], Note]
) -> Document:
    """Converts a YAML node to a document. Unset variables are recorded in `notes`."""
    return _DocumentBuilder(file, variables, notes).document(node)


class _Removed:
    """The sentinel type for a value that is tagged `!reset`."""


_REMOVED = _Removed()


class _DocumentBuilder:
    def __init__(
        self, file: str, variables: Mapping[str, str], notes: dict[tuple[str, str], Note]
    ) -> None:
        self._file = file
        self._variables = variables
        self._notes = notes
        self._locations: dict[str, SourceLocation] = {}
        self._removed: list[tuple[str, ...]] = []
        self._values = 0
        self._open: set[int] = set()

    def document(self, node: yaml.Node) -> Document:
        if not isinstance(node, yaml.MappingNode):
            line = node.start_mark.line + 1
            raise InvalidInput(
                "is not a Compose file: it has no `services:`", path=f"{self._file}:{line}"
            )
        data = self._mapping(node, "", ())
        return Document(data=data, locations=self._locations, removed=tuple(self._removed))

    def _value(self, node: yaml.Node, path: str, keys: tuple[str, ...]) -> Any:
        self._count(node)
        if node.tag in ("!reset", "!override"):
            self._removed.append(keys)
            if node.tag == "!reset":
                return _REMOVED
        if isinstance(node, yaml.ScalarNode):
            return self._scalar(node, path)
        if id(node) in self._open:
            self._reject(node, f"{path}: an anchor contains itself")
        self._open.add(id(node))
        try:
            if isinstance(node, yaml.MappingNode):
                return self._mapping(node, path, keys)
            return self._list(node.value, path, keys)
        finally:
            self._open.remove(id(node))

    def _count(self, node: yaml.Node) -> None:
        self._values += 1
        if self._values > VALUES_MAX:
            self._reject(node, f"has more than {VALUES_MAX:,} values after expanding anchors")
        if len(self._open) > DEPTH_MAX:
            self._reject(node, "is nested too deeply")

    def _list(self, nodes: list[yaml.Node], path: str, keys: tuple[str, ...]) -> list[Any]:
        values = []
        for index, each in enumerate(nodes):
            here = f"{path}[{index}]"
            self._locations[here] = SourceLocation(file=self._file, line=each.start_mark.line + 1)
            value = self._value(each, here, (*keys, f"[{index}]"))
            if value is not _REMOVED:
                values.append(value)
        return values

    def _mapping(self, node: yaml.MappingNode, path: str, keys: tuple[str, ...]) -> dict[str, Any]:
        values: dict[str, Any] = {}
        lines: dict[str, int] = {}
        merged: list[yaml.Node] = []
        for key_node, each in node.value:
            key = self._key(key_node, path, is_after_value=bool(node.flow_style and values))
            if key in lines:
                self._reject(
                    key_node, f"{_joined(path, key)} is already defined on line {lines[key]}"
                )
            lines[key] = key_node.start_mark.line + 1
            if _is_merge(key_node):
                merged.append(each)
            else:
                self._put(values, key_node, each, path, keys)
        for each in merged:
            self._merge(each, values, set(lines), path, keys)
        return values

    def _put(
        self,
        values: dict[str, Any],
        key_node: yaml.Node,
        node: yaml.Node,
        path: str,
        keys: tuple[str, ...],
    ) -> None:
        key = str(key_node.value)
        here = _joined(path, key)
        self._locations[here] = SourceLocation(file=self._file, line=key_node.start_mark.line + 1)
        value = self._value(node, here, (*keys, key))
        if value is not _REMOVED:
            values[key] = value

    def _merge(
        self,
        node: yaml.Node,
        values: dict[str, Any],
        taken: set[str],
        path: str,
        keys: tuple[str, ...],
    ) -> None:
        """Applies `<<`: missing keys come from the merged mappings, and the first one wins."""
        if id(node) in self._open:
            self._reject(node, f"{path}: an anchor contains itself")
        self._open.add(id(node))
        for source in node.value if isinstance(node, yaml.SequenceNode) else [node]:
            if not isinstance(source, yaml.MappingNode):
                self._reject(
                    node, f"{_joined(path, '<<')}: must be a mapping or a list of mappings"
                )
            self._count(source)
            for key_node, each in source.value:
                if not _is_merge(key_node) and (key := self._key(key_node, path)) not in taken:
                    taken.add(key)
                    self._put(values, key_node, each, path, keys)
            for key_node, each in source.value:
                if _is_merge(key_node):
                    self._merge(each, values, taken, path, keys)
        self._open.remove(id(node))

    def _key(self, node: yaml.Node, path: str, *, is_after_value: bool = False) -> str:
        if not isinstance(node, yaml.ScalarNode):
            self._reject(node, f"{path}: a key must be a string, not a list or mapping")
        plain = node.tag == _PLAIN and not node.style
        if plain and not isinstance(parse_scalar(node.value), str):
            if redaction.is_sensitive_input(path) or is_after_value:
                advice = "put it in quotes, or the value before it if that has a comma"
                self._reject(node, f"{path}: a key must be a string: {advice}")
            here = _joined(path, node.value)
            self._reject(node, f"{here}: a key must be a string: put it in quotes")
        return str(node.value)

    def _scalar(self, node: yaml.ScalarNode, path: str) -> Any:
        is_word = (node.tag == _PLAIN and not node.style) or node.tag in _TAGS
        value = parse_scalar(node.value) if is_word else str(node.value)
        if not isinstance(value, str) or "$" not in value:
            return value
        location = SourceLocation(file=self._file, line=node.start_mark.line + 1)

        def unset(name: str) -> None:
            message = f"the variable {name} is not set: using an empty string"
            # In a password such as `pa$sword`, the name is a part of the value.
            is_meant = f"${{{name}" in value or (
                re.search(rf"(?<!\w)\${name}", value) and name.isupper()
            )
            if not is_meant and redaction.is_sensitive_input(path):
                name = f"a variable in {path}"
                message = "a $ starts a variable that is not set: use $$ for a literal dollar sign"
            self._notes.setdefault((name, path), Note(path=path, text=message, location=location))

        try:
            text = interpolate(value, self._variables, unset)
        except InterpolationError as error:
            self._reject(node, f"{path}: {error}")
        home = self._variables.get("HOME", "")
        return _with_tilde(value, text, home) if _MOUNT_SOURCE.fullmatch(path) else text

    def _reject(self, node: yaml.Node, message: str) -> NoReturn:
        path = f"{self._file}:{node.start_mark.line + 1}"
        raise InvalidInput(one_line(message), path=path)


def _with_tilde(written: str, text: str, home: str) -> str:
    """Treats `$HOME/data` and `/home/$USER/data` as `~/data`, which is the same for every user."""
    home = home.rstrip("/")
    if not home or written.startswith(home) or "PWD" in written:
        return text
    return re.sub(f"^{re.escape(home)}(?=[/:]|$)", "~", text)


def _is_merge(key: yaml.Node) -> bool:
    return isinstance(key, yaml.ScalarNode) and key.value == "<<" and not key.style


def _joined(path: str, key: str) -> str:
    return f"{path}.{key}" if path else key
