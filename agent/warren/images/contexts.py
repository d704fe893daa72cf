"""Locates the sources of a build, and computes the hash by which the cluster knows its image.

The hash covers what decides the image's content: the files that the build reads, the Dockerfile
and the options. It is the same on every machine and for every builder, so it leaves out times,
owners, the location of the checkout, and the two permission bits that depend on the umask.
"""

import hashlib
import json
import os
import re
import shutil
import stat
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from warren.images import dockerfiles
from warren.images.patterns import IgnoreRules, PathPattern
from warren.model import builds
from warren.model.builds import BuildSpec
from warren.model.errors import DriverError, InvalidInput

_IGNORE_FILES = (".containerignore", ".dockerignore")
_GIT_SECONDS = 600


@dataclass(frozen=True, slots=True, kw_only=True)
class Sources:
    """The files of a build on this machine."""

    spec: BuildSpec
    path: str
    """The path of the `build` key, for messages."""
    context: Path
    dockerfile: bytes
    ignore_file: Path | None
    ignored: IgnoreRules
    additional_contexts: Mapping[str, Path | str]
    """A directory, or a `docker-image://` reference, by name."""

    @property
    def used_images(self) -> frozenset[str]:
        """Returns the names of the images that the build uses."""
        contexts = (each for each in self.additional_contexts.values() if isinstance(each, str))
        named = {each.removeprefix(builds.IMAGE_PREFIX) for each in contexts}
        in_file = dockerfiles.used_images(_text(self.dockerfile), self.spec.args)
        return in_file.difference(self.additional_contexts) | named

    def hash(self, bases: tuple[str, ...] = (), platforms: tuple[str, ...] = ()) -> str:
        """Returns the source hash. `bases` are those of the built images that this one uses."""
        spec = self.spec
        try:
            files = _hash_files(
                self.context, self.ignored, dockerfiles.used_paths(_text(self.dockerfile))
            )
            contexts = {
                name: each if isinstance(each, str) else _hash_files(each, IgnoreRules(), None)
                for name, each in self.additional_contexts.items()
            }
        except OSError as error:
            raise InvalidInput(
                f"cannot read {error.filename}: {error.strerror}; if the build does not need it, "
                "list it in .dockerignore",
                path=self.path,
            ) from error
        inputs = {
            "args": spec.args,
            "bases": sorted(bases),
            "contexts": contexts,
            "dockerfile": hashlib.sha256(self.dockerfile).hexdigest(),
            "files": files,
            "labels": spec.labels,
            "platforms": sorted(platforms),
            "secrets": sorted(each.id for each in spec.secrets),
            "target": spec.target,
        }
        return hashlib.sha256(json.dumps(inputs, sort_keys=True).encode()).hexdigest()


def locate(spec: BuildSpec, path: str, scratch: Path) -> Sources:
    """Finds a build's files. A Git repository is fetched into `scratch`."""
    context = _directory(spec.context, f"{path}.context", scratch)
    candidates = [context / name for name in _IGNORE_FILES]
    dockerfile = spec.dockerfile_inline.encode()
    try:
        if not dockerfile:
            names = (spec.dockerfile,) if spec.dockerfile else ("Dockerfile", "Containerfile")
            file = next((context / name for name in names if (context / name).is_file()), None)
            if file is None:
                raise InvalidInput(
                    f"{_redacted(spec.context)} has no {' or '.join(names)}", path=path
                )
            dockerfile = file.read_bytes()
            candidates[:0] = (file.with_name(file.name + name) for name in _IGNORE_FILES)
        ignore_file = next((each for each in candidates if each.is_file()), None)
        ignored = IgnoreRules.parse(_text(ignore_file.read_bytes()) if ignore_file else "")
    except ValueError as error:
        raise InvalidInput(f"{ignore_file}: {error}", path=path) from error
    except OSError as error:
        raise InvalidInput(f"cannot read {error.filename}: {error.strerror}", path=path) from error
    return Sources(
        spec=spec,
        path=path,
        context=context,
        dockerfile=dockerfile,
        ignore_file=ignore_file,
        ignored=ignored,
        additional_contexts={
            name: each
            if each.startswith(builds.IMAGE_PREFIX)
            else _directory(each, f"{path}.additional_contexts.{name}", scratch)
            for name, each in spec.additional_contexts.items()
        },
    )


def local_path(text: str) -> Path:
    """Returns the absolute path for one that is relative or starts with `~`."""
    return Path(os.path.expanduser(text)).absolute()  # noqa: PTH111 - this accepts an unknown user


def _directory(context: str, path: str, scratch: Path) -> Path:
    directory = _checkout(context, path, scratch) if builds.is_git(context) else local_path(context)
    if not os.path.isdir(directory):  # noqa: PTH112 - this does not raise PermissionError
        shown = _redacted(context) if builds.is_git(context) else directory
        raise InvalidInput(f"{shown} is not a directory", path=path)
    return directory


def _checkout(context: str, path: str, scratch: Path) -> Path:
    """Fetches `URL#REF:DIRECTORY` with the user's Git credentials, and returns the directory."""
    url, _, fragment = context.partition("#")
    reference, _, subdirectory = fragment.partition(":")
    url = f"https://{url}" if url.startswith("github.com/") else url
    if not (git := shutil.which("git")):
        raise DriverError(f"{path}: install git to build from {_redacted(url)}")
    root = Path(tempfile.mkdtemp(dir=scratch)).resolve()
    # A Git hook exports these for its own repository.
    own = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE")
    environment = {k: v for k, v in os.environ.items() if k not in own} | {
        "GIT_TERMINAL_PROMPT": "0"
    }
    for arguments in (
        ("init", "--quiet"),
        ("remote", "add", "--", "origin", url),
        ("fetch", "--quiet", "--depth=1", "--", "origin", reference or "HEAD"),
        ("-c", "core.autocrlf=false", "checkout", "--quiet", "FETCH_HEAD"),
        ("submodule", "--quiet", "update", "--init", "--recursive", "--depth=1"),
    ):
        try:
            subprocess.run(
                [git, *arguments],
                cwd=root,
                env=environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                timeout=_GIT_SECONDS,
                umask=0o022,
                check=True,
            )
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
            cause = _text(error.stderr or b"").strip().partition("\n")[0] or "git timed out"
            raise DriverError(_redacted(f"{path}: cannot fetch {context}: {cause}")) from None
    (root / ".git").rename(root.with_suffix(".git"))
    directory = (root / subdirectory.lstrip("/")).resolve()
    if not directory.is_relative_to(root):
        raise InvalidInput(f"{subdirectory} is outside the repository", path=path)
    return directory


def _hash_files(root: Path, rules: IgnoreRules, used: tuple[PathPattern, ...] | None) -> str:
    hashed = hashlib.sha256()
    for name, mode in _walk(root, rules, used):
        content = ""
        if stat.S_ISLNK(mode):
            if used is not None and any(each.leads_through(name) for each in used):
                return _hash_files(root, rules, None)  # COPY follows the link.
            content, mode = str((root / name).readlink()), stat.S_IFLNK
        elif stat.S_ISREG(mode):
            with (root / name).open("rb") as file:
                content = hashlib.file_digest(file, "sha256").hexdigest()
        elif stat.S_ISDIR(mode):
            mode &= ~stat.S_ISGID  # A directory inherits this bit from its parent.
        hashed.update(json.dumps([name, mode & ~0o022, content]).encode())
    return hashed.hexdigest()


def _walk(
    root: Path, rules: IgnoreRules, used: tuple[PathPattern, ...] | None
) -> Iterator[tuple[str, int]]:
    """Yields the path and mode of everything that the build can read, in a fixed order."""
    pending = [""]
    while pending:
        directory = pending.pop()
        for path in sorted((root / directory).iterdir()):
            name = f"{directory}/{path.name}" if directory else path.name
            is_used = used is None or any(each.covers(name) for each in used)
            if not is_used and not any(each.leads_through(name) for each in used or ()):
                continue
            mode, is_excluded = path.lstat().st_mode, rules.excludes(name)
            if not is_excluded and (is_used or stat.S_ISLNK(mode)):
                yield name, mode
            if stat.S_ISDIR(mode) and (not is_excluded or rules.has_exception_below(name)):
                pending.append(name)


def _text(data: bytes) -> str:
    return data.decode("utf-8-sig", errors="replace")


def _redacted(text: str) -> str:
    return re.sub(r"(https?://)[^/@\s]+@", r"\1", text)
