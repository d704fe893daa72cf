"""Builds an image for one platform with Docker, Podman or buildah, and exports it.

Platforms are built one by one, because Docker's classic image store cannot hold an image with
several. The builder keeps the image under its name, and its layers as the cache for the next build.
"""

import os
import secrets
import subprocess
import tempfile
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from warren.images import contexts, dockerfiles
from warren.images.contents import LocalImage
from warren.images.contexts import Sources
from warren.images.sources import export
from warren.images.tools import Tool
from warren.model.builds import BuildSpec
from warren.model.errors import DriverError, InvalidInput

OUTPUT_LINES = 20
"""The number of lines of the builder's output that the error of a failed build includes."""
_LINE_BYTES_MAX = 2000
_LOST_SNAPSHOT = "failed to prepare extraction snapshot"
"""Docker's containerd image store intermittently fails with this (moby/buildkit#6521)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BuildJob:
    """One run of a builder."""

    name: str
    sources: Sources
    platform: str
    pull: bool = False
    no_cache: bool = False


def build(tool: Tool, job: BuildJob, scratch: Path, report: Callable[[str], None]) -> LocalImage:
    """Builds the image, and passes each line of the builder's output to `report`."""
    architectures = (job.platform.split("/")[1],)
    image = _build(tool, job, scratch, report)
    if image.architectures != architectures and tool.name != "docker" and not job.no_cache:
        # The cache of buildah 1.28 ignores the platform of a stage that starts from scratch.
        image = _build(tool, replace(job, no_cache=True), scratch, report)
    if image.architectures != architectures:
        found = ", ".join(image.architectures)
        raise DriverError(
            f"{job.sources.path}: {tool.name} built an image for {found} instead of "
            f"{job.platform}; check the architecture of the base image"
        )
    return image


def _build(tool: Tool, job: BuildJob, scratch: Path, report: Callable[[str], None]) -> LocalImage:
    # Another build on this machine may take the image's own name before it is exported.
    tag = f"localhost/warren-build:{secrets.token_hex(8)}"
    command = [
        tool.program,
        *_command(tool, job, Path(tempfile.mkdtemp(dir=scratch))),
        *_options(job),
        f"--tag={tag}",
        str(job.sources.context),
    ]
    environment = _environment(job.sources)
    code, output = _run(command, environment, report)
    if code and any(_LOST_SNAPSHOT in line for line in output):
        report(f"{tool.name} lost a layer while it unpacked the image; building again")
        code, output = _run(command, environment, report)
    if code:
        raise DriverError("\n  ".join([_failure(tool, job, code, output), *output]))
    try:
        return export(tool, tag, scratch, label=job.name)
    finally:
        tool.run("rmi", tag)


def _command(tool: Tool, job: BuildJob, directory: Path) -> Iterator[str]:
    """Yields the subcommand, and the options in which the builders differ."""
    sources, spec = job.sources, job.sources.spec
    # Builders disagree on which ignore file applies. All of them prefer one that is named after
    # the Dockerfile, so these copies make them read the files that the hash covers.
    dockerfile, ignore_file = directory / "Dockerfile", directory / "Dockerfile.dockerignore"
    text = sources.dockerfile.decode("latin-1")  # This encoding keeps every byte.
    keyed = text if tool.name == "docker" else dockerfiles.with_cache_keys(text, spec.args)
    dockerfile.write_bytes((keyed or text).encode("latin-1"))
    ignore_file.write_text(str(sources.ignored), encoding="utf-8")
    if tool.name != "docker":
        # The OCI format would ignore SHELL. The export converts the image.
        yield from (
            "build",
            "--format=docker",
            "--layers",
            "--force-rm",
            f"--ignorefile={ignore_file}",
        )
        yield from ("--no-cache",) if keyed is None else ()
        yield from ("--pull-always",) if job.pull else ()
        yield from (f"--cache-from={each}" for each in spec.cache_from if _is_repository(each))
        yield from (f"--cache-to={each}" for each in spec.cache_to if _is_repository(each))
    elif os.environ.get("DOCKER_BUILDKIT") != "0" and tool.succeeds("buildx", "version"):
        yield from ("buildx", "build", "--load", "--progress=plain")
        yield from ("--pull",) if job.pull else ()
        yield from (f"--cache-from={each}" for each in spec.cache_from)
        yield from (f"--cache-to={each}" for each in spec.cache_to)
    else:
        _check_for_legacy_builder(sources)
        yield from ("build", "--force-rm")
        yield from ("--pull",) if job.pull else ()
        yield from (f"--cache-from={each}" for each in spec.cache_from if "=" not in each)
    yield f"--file={dockerfile}"


def _is_repository(cache: str) -> bool:
    """Returns True for the only form of cache that Podman and buildah have."""
    return "=" not in cache and ":" not in cache.rpartition("/")[2]


def _check_for_legacy_builder(sources: Sources) -> None:
    needed = [
        key for key in ("secrets", "ssh", "additional_contexts") if getattr(sources.spec, key)
    ]
    if sources.ignore_file not in (None, sources.context / ".dockerignore"):
        needed.append(str(sources.ignore_file))
    if needed:
        raise DriverError(
            f"{sources.path}: Docker needs its buildx plugin for {needed[0]}; install the plugin"
        )


def _options(job: BuildJob) -> Iterator[str]:
    spec = job.sources.spec
    yield from (f"--platform={job.platform}", f"--tag={job.name}")
    yield from ("--no-cache",) if job.no_cache else ()
    for flag, value in (("target", spec.target), ("shm-size", spec.shm_size)):
        yield from (f"--{flag}={value}",) if value else ()
    yield from (f"--network={spec.network}",) if spec.network not in ("", "default") else ()
    for flag, pairs in (
        ("build-arg", spec.args),
        ("label", spec.labels),
        ("ulimit", spec.ulimits),
        ("build-context", job.sources.additional_contexts),
    ):
        yield from (f"--{flag}={name}={value}" for name, value in pairs.items())
    yield from (f"--add-host={name}:{address}" for name, address in spec.extra_hosts.items())
    for name, _, path in (each.partition("=") for each in spec.ssh):
        yield f"--ssh={name}={contexts.local_path(path)}" if path else f"--ssh={name}"
    yield from _secret_options(spec)


def _secret_options(spec: BuildSpec) -> Iterator[str]:
    for index, secret in enumerate(spec.secrets):
        if secret.value is not None:
            yield f"--secret=id={secret.id},env={_secret_variable(index)}"
        elif secret.env:
            yield f"--secret=id={secret.id},env={secret.env}"
        else:
            yield f"--secret=id={secret.id},src={contexts.local_path(secret.src)}"


def _environment(sources: Sources) -> dict[str, str]:
    # Attestations contain the time of the build, so every build would have another digest.
    found = {**os.environ, "BUILDX_NO_DEFAULT_ATTESTATIONS": "1"}
    for index, secret in enumerate(sources.spec.secrets):
        if secret.value is not None:
            found[_secret_variable(index)] = secret.value
        elif secret.env and secret.env not in found:
            raise InvalidInput(
                f"the variable {secret.env} is not set", path=f"{sources.path}.secrets[{index}]"
            )
    return found


def _secret_variable(index: int) -> str:
    return f"WARREN_BUILD_SECRET_{index}"


def _run(
    command: list[str], environment: dict[str, str], report: Callable[[str], None]
) -> tuple[int, list[str]]:
    """Returns the exit code and the last lines of output."""
    last: deque[str] = deque(maxlen=OUTPUT_LINES)
    with subprocess.Popen(
        command,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    ) as process:
        assert process.stdout is not None
        try:
            while data := process.stdout.readline(_LINE_BYTES_MAX):
                if line := data.decode(errors="replace").rstrip().rpartition("\r")[2]:
                    last.append(line)
                    report(line)
        except BaseException:
            process.terminate()
            raise
    return process.returncode, list(last)


def _failure(tool: Tool, job: BuildJob, code: int, output: list[str]) -> str:
    text = f"{job.sources.path}: {tool.name} failed to build {job.name} for {job.platform}"
    if any("exec format error" in line.lower() for line in output):
        return (
            f"{text}: this machine cannot run programs for it; install qemu-user-static, or set "
            "platforms"
        )
    return f"{text} (exit code {code})"
