"""Reads from a Dockerfile which files of the context and which images a build uses.

A file that no instruction reads cannot change the image, so editing it must not cause a build.
This is no complete parser: whenever it is in doubt, it answers that the whole context is used.
"""

import hashlib
import json
import posixpath
import re
from collections.abc import Iterator, Mapping

from warren.images.patterns import PathPattern

_INDIRECT = re.compile(
    r"onbuild|^\s*#\s*(escape\s*=|syntax\s*=(?!\s*(docker\.io/)?docker/dockerfile\b))",
    re.IGNORECASE | re.MULTILINE,
)
"""Finds signs that instructions come from a base image, or have another syntax."""
_VARIABLE = re.compile(r"\$(?:(\w+)|\{(\w+)[^}]*\})")
_OTHER_LINES = re.compile(r"""<<-?["']?[a-z]|#\s*escape\s*=""", re.IGNORECASE)
"""Finds a here-document or another continuation character, with which lines are no instructions."""
_INSTRUCTION = re.compile(
    r"^[ \t]*[^#\s](?:.*\\[ \t\r]*\n(?:[ \t\r]*(?:#.*)?\n)*)*.*", re.MULTILINE
)
"""Matches an instruction with its continuation lines."""
_MOUNTS_WITHOUT_FILES = ("cache", "secret", "ssh", "tmpfs")


def used_paths(dockerfile: str) -> tuple[PathPattern, ...] | None:
    """Returns the patterns of the paths that the build reads, or None for the whole context."""
    if _INDIRECT.search(dockerfile):
        return None
    try:
        sources = [
            each for instruction in _instructions(dockerfile) for each in _sources(*instruction)
        ]
        if any(
            re.search(r"""[$\\'"]""", each) or posixpath.normpath(f"/{each}").strip("/") == ""
            for each in sources
        ):
            return None
        # A Dockerfile that copies nothing may leave that to the ONBUILD triggers of its base.
        return tuple(PathPattern.parse(f"/{each}") for each in sources) or None
    except ValueError:
        return None


def used_images(dockerfile: str, arguments: Mapping[str, str]) -> frozenset[str]:
    """Returns the names in `FROM` and `--from` that are not stages."""
    found: list[str] = []
    stages: set[str] = set()
    values = dict(arguments)
    for verb, flags, rest in _instructions(dockerfile):
        words = rest.split()
        if verb == "ARG":
            for name, _, default in (each.partition("=") for each in words):
                values.setdefault(name, default.strip("\"'"))
        names = words[:1] if verb == "FROM" else re.findall(r"\bfrom=([^\s,]+)", " ".join(flags))
        for name in names:
            image = _expanded(name, values)
            found += [] if image.lower() in stages else [image]
        stages.update(each.lower() for each in words[2:3] if verb == "FROM")
    return frozenset(found)


def with_cache_keys(dockerfile: str, arguments: Mapping[str, str]) -> str | None:
    """Precedes each `ARG` of a stage with one that is named after the hash of its values.

    The cache of buildah and Podman ignores a changed value outside of `RUN`, so that `ENV A=$A`
    would keep the old one. It does compare the names of the arguments. Returns None if the file has
    lines that may only look like an `ARG`, so that the cache cannot be used.
    """
    if _OTHER_LINES.search(dockerfile):
        return None if re.search(r"(?im)^\s*ARG\b", dockerfile) else dockerfile
    values, is_in_stage = dict(arguments), False

    def marked(instruction: re.Match[str]) -> str:
        nonlocal is_in_stage
        verb, _, rest = next(_instructions(instruction[0]), ("", [], ""))
        is_in_stage |= verb == "FROM"
        if verb != "ARG":
            return instruction[0]
        declared = [each.partition("=") for each in rest.split()]
        for name, _, default in declared:
            values.setdefault(name, _expanded(default, values))
        key = hashlib.sha256(repr([values[name] for name, _, _ in declared]).encode()).hexdigest()
        return f"ARG warren_cache_{key[:16]}=1\n" * is_in_stage + instruction[0]

    return _INSTRUCTION.sub(marked, dockerfile)


def _expanded(text: str, values: Mapping[str, str]) -> str:
    return _VARIABLE.sub(lambda each: values.get(each[1] or each[2], ""), text)


def _instructions(dockerfile: str) -> Iterator[tuple[str, list[str], str]]:
    """Yields the verb, the flags and the remaining text of each instruction."""
    lines = (line.rstrip() for line in dockerfile.split("\n"))
    text = "\n".join(line for line in lines if line and not line.lstrip().startswith("#"))
    for line in text.replace("\\\n", "").split("\n"):
        if found := re.fullmatch(r"\s*(\w+)((?:\s+--\S+)*)\s+(.*)", line):
            yield found[1].upper(), found[2].split(), found[3]


def _sources(verb: str, flags: list[str], rest: str) -> Iterator[str]:
    if verb in ("COPY", "ADD") and not any(each.startswith("--from=") for each in flags):
        words = json.loads(rest) if rest.startswith("[") else rest.split()
        yield from (str(each) for each in words[:-1] if not str(each).startswith("<<"))
    for flag in flags if verb == "RUN" else ():
        if flag.startswith("--mount"):
            mount = dict(
                each.partition("=")[::2] for each in flag.removeprefix("--mount=").split(",")
            )
            if mount.get("type") not in _MOUNTS_WITHOUT_FILES and not mount.get("from"):
                yield mount.get("source") or mount.get("src") or "."
