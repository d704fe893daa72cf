"""Finds the files that a suite depends on, and hashes them.

A suite depends on its listed paths, on the test modules and pages that those use, and on every file
that no suite claims.
"""

import hashlib
import re
import subprocess
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from tools.suites.record import RECORD
from tools.suites.table import Suite, SuiteError

_IMPORT = re.compile(r"^ *from ((?:tests|tools)[\w.]*) import (\([^)]*|.*)", re.MULTILINE)
_PAGE = re.compile(r'"([\w/-]+\.md)"')


class Checkout:
    """The files that git does not ignore, as they were when this object was created."""

    def __init__(self, root: Path, suites: Sequence[Suite]) -> None:
        self.root = root
        self._digests: dict[str, bytes] = {}
        self._sources: dict[str, str] = {}
        for name in self._paths("ls-files", "--cached", "--others", "--exclude-standard"):
            self._read(name)
        self._uses = {name: self._used_by(text) for name, text in self._sources.items()}
        self._claims = [
            pattern
            for suite in suites
            for pattern in (*suite.inputs, *suite.indirect_inputs)
            if not pattern.startswith("**")
        ]
        claimed = self._with_imports(matching(self._claims, self._digests))
        self._unclaimed = self._digests.keys() - claimed

    def key(self, suite: Suite) -> str:
        """Returns the hash of the suite's command and of all its inputs."""
        files = self._direct_inputs(suite) | matching(suite.indirect_inputs, self._digests)
        digest = hashlib.sha256(suite.run.encode())
        for name in sorted(files | self._unclaimed):
            digest.update(name.encode(errors="surrogateescape") + self._digests[name])
        return digest.hexdigest()[:20]

    def is_affected(self, suite: Suite, changed: Collection[str]) -> bool:
        """Returns True if a changed or deleted path is a direct input, or is unclaimed."""
        return bool(
            matching(suite.inputs, changed)
            or self._direct_inputs(suite).intersection(changed)
            or self.unclaimed(changed)
        )

    def unclaimed(self, paths: Collection[str]) -> set[str]:
        deleted = set(paths) - self._digests.keys()
        return self._unclaimed.intersection(paths) | deleted - matching(self._claims, deleted)

    def changed_since(self, base: str) -> set[str]:
        """Returns the paths that differ from the last commit that this branch shares with `base`.

        By default, that is the upstream branch. Without one, every file counts as changed.
        """
        for branch in [base] if base else ["@{upstream}", "origin/HEAD"]:
            try:
                commit = self._git("merge-base", "HEAD", branch).strip()
            except SuiteError:
                if base:
                    raise
                continue
            tracked = self._paths("diff", "--name-only", "--no-renames", commit)
            return tracked | self._paths("ls-files", "--others", "--exclude-standard")
        return set(self._digests)

    def commit(self) -> str:
        return self._git("rev-parse", "--short", "HEAD").strip()

    def _direct_inputs(self, suite: Suite) -> set[str]:
        return self._with_imports(matching(suite.inputs, self._digests))

    def _with_imports(self, files: set[str]) -> set[str]:
        found, waiting = set(files), list(files)
        while waiting:
            new = self._uses.get(waiting.pop(), set()) - found
            found |= new
            waiting += new
        return found

    def _used_by(self, source: str) -> set[str]:
        """Returns the modules that the source imports, and the pages that it names."""
        modules = {
            f"{module.replace('.', '/')}{ending}.py"
            for module, names in _IMPORT.findall(source)
            for ending in ("", "/__init__", *(f"/{name}" for name in re.findall(r"\w+", names)))
        }
        pages = {path for name in _PAGE.findall(source) for path in (name, f"docs/{name}")}
        return {path for path in modules | pages if path in self._digests}

    def _read(self, name: str) -> None:
        path = self.root / name
        try:
            content = bytes(path.readlink()) if path.is_symlink() else path.read_bytes()
            is_executable = bool(path.lstat().st_mode & 0o100)
        except (FileNotFoundError, IsADirectoryError):  # a deleted file, or a nested repository
            return
        self._digests[name] = hashlib.sha256(bytes([is_executable]) + content).digest()
        if name.endswith(".py") and name.startswith(("tests/", "tools/", "molecule/")):
            self._sources[name] = content.decode(errors="replace")

    def _paths(self, verb: str, *options: str) -> set[str]:
        return set(self._git(verb, "-z", *options).split("\0")) - {"", RECORD}

    def _git(self, *arguments: str) -> str:
        done = subprocess.run(["git", *arguments], cwd=self.root, capture_output=True)
        if done.returncode:
            raise SuiteError(f"git {' '.join(arguments)}: {done.stderr.decode().strip()}")
        return done.stdout.decode(errors="surrogateescape")


def matching(patterns: Iterable[str], paths: Iterable[str]) -> set[str]:
    """Returns the paths that match a glob, or are below a directory that does."""
    globs = "|".join(map(re.escape, patterns)).replace(r"\*\*/", "(.+/)?").replace(r"\*", "[^/]*")
    expression = re.compile(f"({globs})(/|$)")
    return set(filter(expression.match, paths))
