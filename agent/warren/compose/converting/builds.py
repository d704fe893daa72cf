"""Converts a service's `build` key, without reading the sources, which only a deployment needs."""

import posixpath
from collections.abc import Mapping
from typing import Any

from warren.compose.converting import names
from warren.compose.converting.scopes import ComposeService, Manifest
from warren.compose.project import Project
from warren.compose.reading.merge import pairs
from warren.compose.reading.scalars import as_text
from warren.model import builds, pushed_images

_DIRECT = (
    "context",
    "dockerfile",
    "dockerfile_inline",
    "target",
    "platforms",
    "network",
    "shm_size",
    "cache_from",
    "cache_to",
    "no_cache",
    "pull",
)
_NO_ATTESTATIONS = "images are built without attestations"
_IGNORED = {
    "isolation": "it applies only to Windows containers",
    "provenance": _NO_ATTESTATIONS,
    "sbom": _NO_ATTESTATIONS,
    "tags": "the image has one name in the cluster",
}
_SERVICE_PREFIX = "service:"


def is_built(compose: Mapping[str, Any]) -> bool:
    """Returns True if the service's image is always built, and never pulled.

    Compose first tries to pull an `image`. A name without a registry or account would be an
    official image of Docker Hub, which is never what the author of a `build` means.
    """
    image = str(compose.get("image") or "")
    if not compose.get("build") or "@" in image:
        return False
    is_own_name = (
        not image or "/" not in pushed_images.pushed_name(image) or image.startswith("localhost/")
    )
    return is_own_name or compose.get("pull_policy") in ("build", "never")


def convert(value: Any, path: str, service: ComposeService) -> Manifest:
    if service.scope.from_swarm or "@" in str(service.compose.get("image") or ""):
        service.diagnostics.ignored(path, "the image is pulled from its registry")
        return {}
    build: Manifest = {}
    for key, each in value.items():
        if each and not key.startswith("x-"):
            build |= _key(key, each, f"{path}.{key}", service)
    if build.get("dockerfile") == "Dockerfile":
        del build["dockerfile"]
    if not is_built(service.compose):
        text = (
            "the image is built only if its registry does not have it: "
            "set pull_policy: build to always build it"
        )
        service.diagnostics.converted(path, text)
        build["fallback"] = True
    return {"image": image_of(service.scope.project, service.key), "build": build}


def build_only_secrets(project: Project) -> frozenset[str]:
    """Returns the keys of the secrets that only builds use. They stay on the control node."""
    services = project.services.values()
    in_builds = {
        e["source"] for each in services for e in (each.get("build") or {}).get("secrets") or ()
    }
    return frozenset(
        in_builds - {e["source"] for each in services for e in each.get("secrets") or ()}
    )


def only_builds(service: Manifest) -> Manifest:
    """Returns the keys of a service's manifest that its builds depend on."""
    found = {
        key: service[key] for key in ("name", "image", "build", "architectures") if key in service
    }
    return found | (
        {"sidecars": list(map(only_builds, service["sidecars"]))} if service.get("sidecars") else {}
    )


def without_secret_values(service: Manifest) -> Manifest:
    """Returns a service's manifest as it may be printed."""
    result = dict(service)
    if isinstance(sidecars := service.get("sidecars"), list):
        result["sidecars"] = list(map(without_secret_values, sidecars))
    if isinstance(build := service.get("build"), dict) and build.get("secrets"):
        secrets = [{key: each[key] for key in each if key != "value"} for each in build["secrets"]]
        result["build"] = build | {"secrets": secrets}
    return result


def _key(key: str, value: Any, path: str, service: ComposeService) -> Manifest:
    match key:
        case _ if key in _DIRECT:
            return {key: value}
        case "args" | "labels":
            return {
                key: {
                    name: "" if each is None else as_text(each)
                    for name, each in pairs(value).items()
                }
            }
        case "extra_hosts":
            return {key: _hosts(value)}
        case "ulimits":
            return {key: {name: _limit(each) for name, each in value.items()}}
        case "ssh":
            directory = service.scope.project.directory
            return {
                key: [
                    f"{name}={_absolute(each, directory)}" if each else name
                    for name, each in value.items()
                ]
            }
        case "additional_contexts":
            return {
                key: {
                    name: _context(each, f"{path}.{name}", service) for name, each in value.items()
                }
            }
        case "secrets":
            found = (_secret(each, f"{path}[{index}]", service) for index, each in enumerate(value))
            return {key: list(filter(None, found))}
        case "no_cache_filter":
            service.diagnostics.converted(path, "becomes no_cache, which applies to all stages")
            return {"no_cache": True}
        case _ if key in _IGNORED:
            service.diagnostics.ignored(path, _IGNORED[key])
        case _:
            text = "is not supported: build the image yourself, and send it with warren image push"
            service.diagnostics.rejected(path, text)
    return {}


def image_of(project: Project, key: str) -> str:
    return str(project.services[key].get("image") or names.project_scoped(project, key))


def _context(context: str, path: str, service: ComposeService) -> str:
    if not context.startswith(_SERVICE_PREFIX):
        return context
    project, key = service.scope.project, context.removeprefix(_SERVICE_PREFIX)
    if key not in project.services:
        service.diagnostics.rejected(path, f"{key} is not an enabled service: enable its profile")
        return context
    return builds.IMAGE_PREFIX + image_of(project, key)


def _secret(reference: Mapping[str, Any], path: str, service: ComposeService) -> Manifest:
    source = reference["source"]
    definition = service.scope.project.secrets.get(source, {})
    found = {"id": reference.get("target") or source}
    if definition.get("file"):
        return found | {"src": definition["file"]}
    if definition.get("environment"):
        # The variable can come from .env, which the builder does not read.
        content = definition.get("content")
        return (
            found
            | {"env": definition["environment"]}
            | ({} if content is None else {"value": str(content)})
        )
    service.diagnostics.rejected(
        path, f"a build can use {source} only if it has file or environment"
    )
    return {}


def _hosts(value: Any) -> dict[str, str]:
    if isinstance(value, Mapping):
        return {
            name: str(each[0] if isinstance(each, list) else each) for name, each in value.items()
        }
    parts = (each.partition("=" if "=" in each else ":") for each in value)
    return {name: address for name, _, address in parts}


def _limit(value: Any) -> str:
    return f"{value['soft']}:{value['hard']}" if isinstance(value, Mapping) else str(value)


def _absolute(path: str, directory: str) -> str:
    return path if path.startswith("~") else posixpath.join(directory, path)
