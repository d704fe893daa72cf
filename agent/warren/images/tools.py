"""Finds and runs the control node's image tools: Docker, Podman and buildah.

A tool runs with the user's environment, so `DOCKER_HOST`, Docker contexts, registry logins and
`storage.conf` apply as they do in a shell.
"""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from warren.model.errors import DriverError, InvalidInput

BUILDERS = ("docker", "podman", "buildah")
"""The supported tools, in order of preference."""
BUILDER_VARIABLE = "WARREN_BUILDER"
_PROBE_SECONDS = 30


@dataclass(frozen=True, slots=True, kw_only=True)
class Tool:
    """An installed image tool."""

    name: str
    program: str

    def problem(self) -> str:
        """Returns why the tool cannot be used, or an empty string."""
        # Both commands fail if the tool is a client that cannot reach its engine.
        arguments = ("version",) if self.name == "docker" else ("images", "--quiet")
        try:
            done = self.run(*arguments, timeout=_PROBE_SECONDS)
        except DriverError as error:
            return error.message
        return f"{self.name} does not work: {_cause(done)}" if done.returncode else ""

    def has_image(self, reference: str) -> bool:
        if self.name == "buildah":
            return self._is_list(reference) or self.succeeds(
                "inspect", "--type", "image", reference
            )
        return self._is_list(reference) or self.succeeds("image", "inspect", reference)

    def export(self, reference: str, directory: Path) -> Path:
        """Writes an image with all of its architectures into a directory. Returns its path."""
        arguments: tuple[str, ...]
        if self.name == "docker":
            arguments = ("save", "--output", "image", reference)
        elif self._is_list(reference):
            listed = re.findall(r"sha256:\w+", self.run("manifest", "inspect", reference).stdout)
            has_check = any(self._has_check(f"{reference}@{digest}") for digest in listed)
            arguments = (
                "manifest",
                "push",
                "--all",
                "--format",
                "v2s2" if has_check else "oci",
                "--quiet",
                "--remove-signatures",
                reference,
                "oci:image",
            )
        elif self.name == "podman":  # The client of a Podman machine can push only to registries.
            arguments = (
                "save",
                "--quiet",
                "--format",
                "docker-archive" if self._has_check(reference) else "oci-archive",
                "--output",
                "image",
                reference,
            )
        else:
            kept = ("--format=v2s2",) if self._has_check(reference) else ()
            arguments = ("push", "--quiet", "--remove-signatures", *kept, reference, "oci:image")
        done = self.run(*arguments, directory=directory)
        if done.returncode:
            raise DriverError(f"{self.name} cannot export {reference}: {_cause(done)}")
        return directory / "image"

    def succeeds(self, *arguments: str) -> bool:
        return self.run(*arguments).returncode == 0

    def run(
        self, *arguments: str, directory: Path | None = None, timeout: float | None = None
    ) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(
                [self.program, *arguments],
                cwd=directory,
                env=os.environ,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                timeout=timeout,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise DriverError(f"{self.name} did not respond within {timeout} seconds") from error
        except OSError as error:
            raise DriverError(f"cannot run {self.program}: {error.strerror}") from error

    def _has_check(self, reference: str) -> bool:
        """Returns whether the image has a HEALTHCHECK, which a conversion to OCI would drop."""
        described = self.run("inspect", "--type", "image", reference).stdout
        return re.search(r'"Healthcheck":\s*\{', described, re.IGNORECASE) is not None

    def _is_list(self, reference: str) -> bool:
        return self.name != "docker" and self.succeeds("manifest", "exists", reference)


def usable_tools(builder: str = "") -> Iterator[Tool]:
    """Yields the tools that work, or only the one that `builder` or WARREN_BUILDER names.

    Raises DriverError if there is none.
    """
    chosen = (builder or os.environ.get(BUILDER_VARIABLE, "")).strip().lower()
    if chosen not in ("", "auto", *BUILDERS):
        raise InvalidInput(
            f"the builder {chosen!r} is unknown; use auto, docker, podman or buildah"
        )
    names = (chosen,) if chosen in BUILDERS else BUILDERS
    installed = [
        Tool(name=name, program=str(Path(path).absolute()))
        for name in names
        if (path := shutil.which(name))
    ]
    if not installed and chosen in BUILDERS:
        raise DriverError(
            f"the builder {chosen} is not installed on this machine; install it, or choose another"
        )
    if not installed:
        raise DriverError(
            "no image builder is installed on this machine; install Docker, Podman or buildah"
        )
    problems = []
    for tool in installed:
        if problem := tool.problem():
            problems.append(problem)
        else:
            yield tool
    if len(problems) == len(installed):
        raise DriverError("no image builder can be used on this machine: " + "; ".join(problems))


def _cause(done: subprocess.CompletedProcess[str]) -> str:
    lines = done.stderr.strip().splitlines()
    return lines[-1].strip() if lines else f"exit code {done.returncode}"
