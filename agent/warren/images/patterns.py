"""Matches the paths of a build context against the patterns of `.dockerignore` and `COPY`."""

import posixpath
import re
from dataclasses import dataclass

_PART = re.compile(r"\*\*/?|\\.|\[\^?(?:\\.|[^\]])+\]|.", re.DOTALL)


@dataclass(frozen=True, slots=True, kw_only=True)
class PathPattern:
    """A pattern of Go's `filepath.Match`, with `**`. It starts at the root of the context."""

    text: str
    """The pattern without redundant slashes and dots."""
    whole: re.Pattern[str]
    components: tuple[re.Pattern[str] | None, ...]
    """The pattern of each path component, or None for one with `**`."""

    @classmethod
    def parse(cls, text: str) -> "PathPattern":
        """Raises ValueError for an invalid pattern."""
        text = posixpath.normpath(text).lstrip("/")
        try:
            components = (
                None if "**" in each else re.compile(_regex(each), re.DOTALL)
                for each in re.split(r"/(?![^\[]*\])", text)
            )
            return cls(
                text=text,
                whole=re.compile(f"{_regex(text)}(/.*)?", re.DOTALL),
                components=tuple(components),
            )
        except re.error as error:
            raise ValueError(f"{text!r} is not a valid pattern") from error

    def covers(self, path: str) -> bool:
        """Returns True if the pattern matches the path or a directory above it."""
        return self.whole.fullmatch(path) is not None

    def leads_through(self, path: str) -> bool:
        """Returns True if the pattern may match the path itself, or something below it."""
        for position, name in enumerate(path.split("/")):
            if position == len(self.components):
                return False
            if (component := self.components[position]) is None:
                return True
            if not component.fullmatch(name):
                return False
        return True


@dataclass(frozen=True, slots=True, kw_only=True)
class IgnoreRules:
    """The rules of an ignore file. The last rule that covers a path decides."""

    rules: tuple[tuple[PathPattern, bool], ...] = ()
    """Each pattern, with True if it excludes and False if it is an exception (`!`)."""

    @classmethod
    def parse(cls, text: str) -> "IgnoreRules":
        """Raises ValueError for an invalid pattern."""
        lines = (line.strip() for line in text.split("\n") if not line.startswith("#"))
        return cls(
            rules=tuple(
                (PathPattern.parse(line.removeprefix("!").strip()), not line.startswith("!"))
                for line in lines
                if line
            )
        )

    def __str__(self) -> str:
        """Returns the rules in a form that all builders read alike.

        Podman 4 does not match a pattern such as `/build/` if it comes from `--ignorefile`.
        """
        lines = (
            ("" if excludes else "!") + re.sub("^([#!])", r"\\\1", each.text)
            for each, excludes in self.rules
            if each.text
        )
        return "".join(f"{line}\n" for line in lines)

    def excludes(self, path: str) -> bool:
        return next(
            (excludes for each, excludes in reversed(self.rules) if each.covers(path)), False
        )

    def has_exception_below(self, directory: str) -> bool:
        return any(not excludes and each.leads_through(directory) for each, excludes in self.rules)


def _regex(pattern: str) -> str:
    parts = _PART.findall(pattern)
    return "".join(
        _translate(each, is_last=position == len(parts)) for position, each in enumerate(parts, 1)
    )


def _translate(part: str, *, is_last: bool) -> str:
    if part.startswith("**"):
        return ".*" if is_last else "(.*/)?"
    if part == "[":
        raise re.error("unclosed bracket")
    if part.startswith("["):
        return "[" + re.sub(
            r"\\(.)|([\[&~|])", lambda found: re.escape(found[1] or found[2]), part[1:]
        )
    return {"*": "[^/]*", "?": "[^/]"}.get(part) or re.escape(part[-1])
