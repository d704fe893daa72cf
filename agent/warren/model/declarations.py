"""Declarations: all that somebody wants of a cluster, read from manifests of every kind.

A manifest of a secret, config, certificate or registry also says what is in it, or names a file
that holds it. Who calls reads that file: nothing here does.
"""

import base64
import binascii
import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields
from typing import Annotated, Any, Generic, TypeVar

from warren.model import manifest, update_overrides
from warren.model.clusters import ClusterSpec
from warren.model.constraints import DNS_LABEL, ONE_LINE
from warren.model.errors import InvalidInput
from warren.model.nodes import NodeSpec
from warren.model.provenance import ObjectKey
from warren.model.routes import NamedRoute
from warren.model.secrets import ConfigSpec, SecretSpec
from warren.model.services import Secret, ServiceSpec
from warren.model.volumes import VolumeSpec

S = TypeVar("S")
Read = Callable[[str], bytes]
"""The contents of a file that a manifest names."""

Sections = Mapping[str, Sequence[Any]]


@dataclass(frozen=True, slots=True, kw_only=True)
class Declared(Generic[S]):
    """One object: only `fields` of `spec` are what the user said."""

    spec: S
    fields: tuple[str, ...]
    value: bytes | None = None
    """What is in a secret or config; None: as it is."""
    update_override: str = ""
    """A JSON object that is merged into a service's `update` for one rollout."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Declaration:
    """Several, of any kind. Certificates and registries are secrets by now."""

    services: tuple[Declared[ServiceSpec], ...] = ()
    routes: tuple[Declared[NamedRoute], ...] = ()
    secrets: tuple[Declared[SecretSpec], ...] = ()
    configs: tuple[Declared[ConfigSpec], ...] = ()
    volumes: tuple[Declared[VolumeSpec], ...] = ()
    nodes: tuple[Declared[NodeSpec], ...] = ()
    cluster: Declared[ClusterSpec] | None = None

    @property
    def size(self) -> int:
        """The number of declared objects."""
        lists = (self.services, self.routes, self.secrets, self.configs, self.volumes, self.nodes)
        return sum(map(len, lists)) + (self.cluster is not None)

    @property
    def only_services(self) -> bool:
        """Managers of every release can have them."""
        others = (self.routes, self.secrets, self.configs, self.volumes, self.nodes)
        return not any(others) and self.cluster is None


@dataclass(frozen=True, slots=True, kw_only=True)
class Ownership:
    """Whose declaration it is, and what may come of that."""

    owner: str = ""
    prune: bool = False
    """What the owner has and declares no longer goes."""
    prune_volumes: bool = False
    """Also volumes, with their data."""
    allow_empty: bool = False
    """Even if nothing at all is declared."""
    take_over: bool = False
    """Also what belongs to another owner is changed, and is this one's from then on."""
    prune_keys: bool = False
    """Keys that the owner declared earlier and omits now are reset to their defaults."""
    forget_keys: bool = False
    """Such keys keep their values, and are not reported again."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PrunedObject:
    """One that its owner declares no longer."""

    key: ObjectKey
    version: int = 0
    """As it is stored."""
    later: bool = False
    """It goes with another call, once nobody uses it."""
    stays: str = ""
    """Why it is not removed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _SecretManifest(SecretSpec):
    value: Secret | None = None
    value_base64: Secret | None = None
    src: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class _ConfigManifest(ConfigSpec):
    content: str | None = None
    content_base64: str | None = None
    src: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class _CertificateManifest:
    name: Annotated[str, DNS_LABEL]
    certificate: str | None = None
    key: Secret | None = None
    certificate_src: str | None = None
    key_src: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class _RegistryManifest:
    name: Annotated[str, DNS_LABEL]
    username: Annotated[str, ONE_LINE]
    password: Secret


MANIFESTS: Mapping[str, type] = {
    "services": ServiceSpec,
    "routes": NamedRoute,
    "secrets": _SecretManifest,
    "configs": _ConfigManifest,
    "volumes": VolumeSpec,
    "certificates": _CertificateManifest,
    "registries": _RegistryManifest,
    "nodes": NodeSpec,
    "cluster": ClusterSpec,
}
"""By section: what its manifests are read into, before files that they name are."""
SECTIONS = tuple(MANIFESTS)
"""Under which names manifests stand in files and options."""
SOURCES = ("src", "certificate_src", "key_src")
"""Keys of manifests that name a file."""


def parse(sections: Sections, read: Read) -> Declaration:
    """Every manifest read, before anything is asked of the cluster. InvalidInput names the first
    that is wrong, or that stands there twice."""
    found: dict[str, Sequence[Any]] = {name: sections.get(name, ()) for name in SECTIONS}
    secrets = [_secret(each, read) for each in found["secrets"]]
    secrets += [_certificate(each, read) for each in found["certificates"]]
    secrets += [_registry(each) for each in found["registries"]]
    if len(found["cluster"]) > 1:
        raise InvalidInput("stands there twice", path="cluster")
    declaration = Declaration(
        services=tuple(map(_service, found["services"])),
        routes=_each(found["routes"], manifest.parse_route),
        secrets=tuple(secrets),
        configs=tuple(_config(each, read) for each in found["configs"]),
        volumes=_each(found["volumes"], manifest.parse_volume),
        nodes=_each(found["nodes"], manifest.parse_node),
        cluster=next(iter(_each(found["cluster"], manifest.parse_cluster)), None),
    )
    for name in ("services", "routes", "secrets", "configs", "volumes", "nodes"):
        _require_each_once(each.spec.name for each in getattr(declaration, name))
    return declaration


def _require_each_once(names: Iterable[str]) -> None:
    seen: set[str] = set()
    for name in names:
        if name in seen:
            raise InvalidInput("stands there twice", path=f"{name}.name")
        seen.add(name)


def _each(
    found: Sequence[Any], read: Callable[[Any], tuple[S, tuple[str, ...]]]
) -> tuple[Declared[S], ...]:
    parsed = map(read, found)
    return tuple(Declared(spec=spec, fields=given) for spec, given in parsed)


def _service(data: Any) -> Declared[ServiceSpec]:
    override = None
    if isinstance(data, Mapping):
        data = dict(data)
        override = data.pop(update_overrides.KEY, None)
    spec, given = manifest.parse_service(data, partial=True)
    encoded = update_overrides.encode(override, spec.name)
    return Declared(spec=spec, fields=given, update_override=encoded)


def _secret(data: Any, read: Read) -> Declared[SecretSpec]:
    parsed, given = manifest.parse(_SecretManifest, data, "secret")
    value = _value(parsed, ("value", "value_base64", "src"), read)
    return _declared(SecretSpec, parsed, given, value)


def _config(data: Any, read: Read) -> Declared[ConfigSpec]:
    parsed, given = manifest.parse(_ConfigManifest, data, "config")
    value = _value(parsed, ("content", "content_base64", "src"), read)
    return _declared(ConfigSpec, parsed, given, value)


def _declared(
    kind: type[S], parsed: Any, given: tuple[str, ...], value: bytes | None
) -> Declared[S]:
    names = [field.name for field in fields(kind)]  # type: ignore[arg-type]
    spec = kind(**{name: getattr(parsed, name) for name in names})
    return Declared(spec=spec, fields=tuple(name for name in given if name in names), value=value)


def _certificate(data: Any, read: Read) -> Declared[SecretSpec]:
    """The chain, then its key, as routes take them."""
    parsed, _ = manifest.parse(_CertificateManifest, data, "certificate")
    parts = [
        _value(parsed, (name, "", f"{name}_src"), read, needed=True)
        for name in ("certificate", "key")
    ]
    value = b"".join((part or b"").rstrip(b"\n") + b"\n" for part in parts)
    return Declared(spec=SecretSpec(name=parsed.name), fields=("name",), value=value)


def _registry(data: Any) -> Declared[SecretSpec]:
    """As `registry_secret` of services takes them."""
    parsed, _ = manifest.parse(_RegistryManifest, data, "registry")
    value = json.dumps({"username": parsed.username, "password": parsed.password}).encode()
    return Declared(spec=SecretSpec(name=parsed.name), fields=("name",), value=value)


def _value(
    parsed: Any, ways: tuple[str, str, str], read: Read, *, needed: bool = False
) -> bytes | None:
    """The bytes that a manifest gives in one of three ways: as text, in base64, or by a file."""
    plain, coded, source = ways
    given = [way for way in ways if way and getattr(parsed, way) is not None]
    if len(given) > 1:
        raise InvalidInput(f"is given twice, by {' and '.join(given)}", path=parsed.name)
    if not given:
        if needed:
            raise InvalidInput(f"is required, or {source}", path=f"{parsed.name}.{plain}")
        return None
    (way,) = given
    text: str = getattr(parsed, way)
    if way == source:
        return read(text)
    if way == plain:
        return text.encode()
    try:
        return base64.b64decode("".join(text.split()), validate=True)
    except (binascii.Error, ValueError):
        raise InvalidInput("is not base64", path=f"{parsed.name}.{coded}") from None
