"""Defines the `build` key of a service or sidecar, which builds its image on the control node.

The key never reaches the cluster. `split` takes it out of a manifest, and `client/builds.py`
replaces it with the digest of an image that it has built or found in the cluster.
"""

import posixpath
import re
from collections.abc import Mapping
from dataclasses import field
from typing import Annotated, Any

from warren.model import manifest
from warren.model.constraints import ONE_LINE, NotEmpty, Pattern
from warren.model.errors import InvalidInput
from warren.model.records import dataclass
from warren.model.services import Bytes, Secret

KEY = "build"
IMAGE_PREFIX = "docker-image://"
"""Marks an additional context that is an image."""

_DEFAULT_PREFIX = "warren.internal/"
"""Keeps the image of a service that is named `nginx` from hiding the one on Docker Hub."""
_PLATFORM = Pattern(r"linux/[a-z0-9_]+(/[a-z0-9.]+)?", "a Linux platform, such as linux/arm64")
_NAME = Pattern(r"[^\s=,]+", "a name without spaces, commas and equals signs")
_GIT = re.compile(r"(https?|git|ssh|file)://|[\w.-]+@[\w.-]+:|github\.com/")
_ARCHIVE = re.compile(r"\.(tar|tgz|tar\.(gz|bz2|xz|zst))$")


@dataclass(frozen=True, slots=True, kw_only=True)
class BuildSecret:
    """A secret for `RUN --mount=type=secret`. It is never sent to the cluster."""

    id: Annotated[str, _NAME]
    src: str = ""
    """The file that contains the value."""
    env: str = ""
    """The environment variable that contains the value."""
    value: Secret | None = field(default=None, repr=False)
    """The value itself, which takes precedence."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BuildSpec:
    """Describes how to build an image. The keys have the same meaning as in Compose."""

    context: Annotated[str, NotEmpty(), ONE_LINE] = "."
    """A directory, or the URL of a Git repository with an optional `#REF:DIRECTORY`."""
    dockerfile: Annotated[str, ONE_LINE] = ""
    """The path from the context. Empty means `Dockerfile`, or else `Containerfile`."""
    dockerfile_inline: str = ""
    args: Mapping[Annotated[str, _NAME], str] = field(default_factory=dict)
    target: Annotated[str, ONE_LINE] = ""
    platforms: tuple[Annotated[str, _PLATFORM], ...] = ()
    """Empty means the service's `architectures`, or else those of the cluster's nodes."""
    labels: Mapping[str, str] = field(default_factory=dict)
    additional_contexts: Mapping[Annotated[str, _NAME], str] = field(default_factory=dict)
    secrets: tuple[BuildSecret, ...] = ()
    ssh: tuple[str, ...] = ()
    """`default` for the SSH agent, or `ID=PATH`."""
    network: Annotated[str, ONE_LINE] = ""
    extra_hosts: Mapping[str, str] = field(default_factory=dict)
    shm_size: Bytes = Bytes(0)
    ulimits: Mapping[str, str] = field(default_factory=dict)
    """`SOFT:HARD` or one number, by the name of the limit."""
    cache_from: tuple[str, ...] = ()
    cache_to: tuple[str, ...] = ()
    no_cache: bool = False
    pull: bool = False
    fallback: bool = False
    """True to use the service's `image` from its registry, and to build only if it is not there."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclaredBuild:
    """The build of one container's image."""

    service: str
    sidecar: str = ""
    image: str
    """The name that the image gets."""
    spec: BuildSpec

    @property
    def path(self) -> str:
        """Returns the path of the key, for messages."""
        return ".".join((self.service, *(("sidecars", self.sidecar) if self.sidecar else ()), KEY))


def split(service: Any) -> tuple[Any, tuple[DeclaredBuild, ...]]:
    """Returns a service's manifest without `build` keys, and its builds.

    A container that has `build` but no `image` gets an image that is named after it.
    """
    if not isinstance(service, Mapping):
        return service, ()
    name = str(service.get("name") or "service")
    found: list[DeclaredBuild] = []
    result = _take(service, found, service=name, sidecar="", path=name)
    if isinstance(sidecars := service.get("sidecars"), list | tuple):
        result["sidecars"] = [
            _take(
                each,
                found,
                service=name,
                sidecar=str(each.get("name") or "sidecar"),
                path=f"{name}.sidecars[{index}]",
            )
            if isinstance(each, Mapping)
            else each
            for index, each in enumerate(sidecars)
        ]
    return result, tuple(found)


def relative_to(service: Mapping[str, Any], directory: str) -> dict[str, Any]:
    """Returns a manifest in which the paths of all builds start at `directory`.

    Invalid values stay as they are, so that `split` reports them.
    """
    result = dict(service)
    if isinstance(sidecars := service.get("sidecars"), list):
        result["sidecars"] = [
            relative_to(e, directory) if isinstance(e, Mapping) else e for e in sidecars
        ]
    build = _long_form(service.get(KEY))
    if not isinstance(build, Mapping):
        return result

    def resolved(path: Any) -> Any:
        is_relative = isinstance(path, str) and path and is_local(path) and not path.startswith("~")
        return posixpath.join(directory, path) if is_relative else path

    context = build.get("context")
    build = {**build, "context": resolved("." if context is None else context)}
    if isinstance(contexts := build.get("additional_contexts"), Mapping):
        build["additional_contexts"] = {name: resolved(each) for name, each in contexts.items()}
    if isinstance(secrets := build.get("secrets"), list):
        build["secrets"] = [
            {**e, "src": resolved(e.get("src"))} if isinstance(e, Mapping) else e for e in secrets
        ]
    if isinstance(keys := build.get("ssh"), list):
        parts = (str(each).partition("=") for each in keys)
        build["ssh"] = [name + equals + resolved(path) for name, equals, path in parts]
    return result | {KEY: build}


def is_git(context: str) -> bool:
    return bool(_GIT.match(context)) and not _ARCHIVE.search(context)


def is_local(context: str) -> bool:
    return "://" not in context and not is_git(context)


def _take(
    container: Mapping[str, Any],
    found: list[DeclaredBuild],
    *,
    service: str,
    sidecar: str,
    path: str,
) -> dict[str, Any]:
    result = dict(container)
    if (data := result.pop(KEY, None)) is None:
        return result
    spec = _parse(data, f"{path}.{KEY}")
    image = result.get("image") or _DEFAULT_PREFIX + "/".join(filter(None, (service, sidecar)))
    if "@" in str(image):
        raise InvalidInput("cannot have a digest, because the image is built", path=f"{path}.image")
    if spec.fallback and not result.get("image"):
        raise InvalidInput("requires image", path=f"{path}.{KEY}.fallback")
    found.append(DeclaredBuild(service=service, sidecar=sidecar, image=str(image), spec=spec))
    return result | {"image": image}


def _parse(data: object, path: str) -> BuildSpec:
    try:
        spec, _ = manifest.parse(BuildSpec, _long_form(data), KEY)
    except InvalidInput as error:
        _, dot, rest = error.path.partition(".")
        raise InvalidInput(
            error.message.removeprefix(f"{error.path}: "), path=path + dot + rest
        ) from None
    if spec.dockerfile and spec.dockerfile_inline:
        raise InvalidInput("only one of dockerfile and dockerfile_inline may be set", path=path)
    contexts = {"context": spec.context} | {
        f"additional_contexts.{name}": each
        for name, each in spec.additional_contexts.items()
        if not each.startswith(IMAGE_PREFIX)
    }
    for key, context in contexts.items():
        if not is_local(context) and not is_git(context):
            raise InvalidInput("must be a directory or a Git repository", path=f"{path}.{key}")
    for index, secret in enumerate(spec.secrets):
        if secret.value is None and bool(secret.src) == bool(secret.env):
            raise InvalidInput(
                "requires one of src, env and value", path=f"{path}.secrets[{index}]"
            )
    return spec


def _long_form(build: object) -> object:
    return {"context": build} if isinstance(build, str) else build
