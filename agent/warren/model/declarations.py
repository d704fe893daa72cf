"""Parses declarations: sets of manifests of any kind that are applied together.

A manifest for a secret, config, certificate or registry contains its value or names a file with the
value. The caller supplies the function that reads such files, because this module does no I/O.
"""

import base64
import binascii
import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import fields
from typing import Annotated, Any, Generic, TypeVar

from warren.model import backup_targets, builds, kinds, manifest, update_overrides
from warren.model.admission import AdmissionPolicySpec
from warren.model.backup_targets import BackupTarget
from warren.model.builds import DeclaredBuild
from warren.model.clusters import ClusterSpec
from warren.model.constraints import DNS_LABEL, ONE_LINE
from warren.model.custom_resources import CustomResourceDefinitionSpec, CustomResourceSpec, key_of
from warren.model.errors import InvalidInput
from warren.model.imports import ImportSpec
from warren.model.kinds import Kind
from warren.model.nodes import NodeSpec
from warren.model.provenance import ObjectKey
from warren.model.records import dataclass
from warren.model.routes import NamedRoute
from warren.model.secrets import ConfigSpec, PeerNames, SecretSpec
from warren.model.services import Secret, ServiceSpec
from warren.model.volumes import VolumeSpec

S = TypeVar("S")
Read = Callable[[str], bytes]
"""A function that returns the contents of a file named in a manifest."""

Sections = Mapping[str, Sequence[Any]]

LISTS = tuple(kind.section for kind in kinds.DECLARED)
"""The fields of a `Declaration`, and of its API request, that are lists of objects."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Declared(Generic[S]):
    """A declared object. Only the listed `fields` of `spec` were specified by the user."""

    spec: S
    fields: tuple[str, ...]
    value: bytes | None = None
    """The value of a secret or config, or None to keep the current value."""
    update_override: str = ""
    """A JSON object that is merged into a service's `update` for one rollout."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Declaration:
    """A set of declared objects. Certificates, registries and backup targets are secrets here."""

    services: tuple[Declared[ServiceSpec], ...] = ()
    routes: tuple[Declared[NamedRoute], ...] = ()
    secrets: tuple[Declared[SecretSpec], ...] = ()
    configs: tuple[Declared[ConfigSpec], ...] = ()
    volumes: tuple[Declared[VolumeSpec], ...] = ()
    nodes: tuple[Declared[NodeSpec], ...] = ()
    imports: tuple[Declared[ImportSpec], ...] = ()
    admission_policies: tuple[Declared[AdmissionPolicySpec], ...] = ()
    custom_resource_definitions: tuple[Declared[CustomResourceDefinitionSpec], ...] = ()
    custom_resources: tuple[Declared[CustomResourceSpec], ...] = ()
    cluster: Declared[ClusterSpec] | None = None
    builds: tuple[DeclaredBuild, ...] = ()
    """The images that the client must build before it can apply the services."""

    @property
    def size(self) -> int:
        """The number of declared objects."""
        return sum(len(getattr(self, name)) for name in LISTS) + (self.cluster is not None)

    @property
    def only_services(self) -> bool:
        """True if there are only services, which managers of every release can apply."""
        return self.size == len(self.services)

    def require_built(self) -> None:
        """Raises InvalidInput if an image still has to be built, which the cluster cannot do."""
        for each in self.builds:
            raise InvalidInput(
                "the cluster's API cannot build images; deploy with warren apply or the Ansible "
                "modules, or send the image with warren image push and set image",
                path=each.path,
            )


@dataclass(frozen=True, slots=True, kw_only=True)
class Ownership:
    """The owner of a declaration, and the options for pruning and taking over objects."""

    owner: str = ""
    prune: bool = False
    """True to remove the owner's objects that are no longer declared."""
    prune_volumes: bool = False
    """True to prune volumes too, including their data."""
    allow_empty: bool = False
    """True to prune even if the declaration is empty."""
    take_over: bool = False
    """True to change objects that have another owner, and to transfer them to this one."""
    prune_keys: bool = False
    """True to reset keys that the owner previously declared and now omits to their defaults."""
    forget_keys: bool = False
    """True to keep the values of such keys and stop reporting them."""
    spare: tuple[ObjectKey, ...] = ()
    """Undeclared objects that are not pruned. A service's routes, volumes and files stay too."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PrunedObject:
    """An object that its owner no longer declares."""

    key: ObjectKey
    version: int = 0
    """The stored version of the object."""
    later: bool = False
    """True if a later request removes the object, once it is no longer in use."""
    stays: str = ""
    """The reason why the object is not removed."""
    removing: bool = False
    """True if the deletion only starts, and the object remains until its controller finishes it."""
    plan: tuple[str, ...] = ()
    """The effects of the removal on imports and on peers, one line each."""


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
    export_to: PeerNames = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class _RegistryManifest:
    name: Annotated[str, DNS_LABEL]
    username: Annotated[str, ONE_LINE]
    password: Secret
    export_to: PeerNames = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class _BackupTargetManifest(BackupTarget):
    name: Annotated[str, DNS_LABEL]


MANIFESTS: Mapping[str, type] = {
    **{kind.section: kind.spec for kind in kinds.DECLARED},
    "secrets": _SecretManifest,
    "configs": _ConfigManifest,
    "certificates": _CertificateManifest,
    "registries": _RegistryManifest,
    "backup_targets": _BackupTargetManifest,
    "cluster": ClusterSpec,
}
"""The type that each section's manifests are parsed into, before referenced files are read."""
SECTIONS = tuple(MANIFESTS)
"""The section names that are used in files and options."""
SOURCES = ("src", "certificate_src", "key_src")
"""The manifest keys that name a file."""


def parse(sections: Sections, read: Read) -> Declaration:
    """Parses all manifests, without contacting the cluster.

    Raises InvalidInput for the first manifest that is invalid or duplicated.
    """
    found: dict[str, Sequence[Any]] = {name: sections.get(name, ()) for name in SECTIONS}
    if len(found["cluster"]) > 1:
        raise InvalidInput("is declared more than once", path="cluster")
    services = [builds.split(each) for each in found["services"]]
    found["services"] = [data for data, _ in services]
    lists: dict[str, Any] = {
        kind.section: tuple(parse_one(kind, each, read) for each in found[kind.section])
        for kind in kinds.DECLARED
    }
    lists["secrets"] += tuple(_certificate(each, read) for each in found["certificates"])
    lists["secrets"] += tuple(map(_registry, found["registries"]))
    lists["secrets"] += tuple(map(backup_target, found["backup_targets"]))
    declaration = Declaration(
        **lists,
        builds=tuple(each for _, declared in services for each in declared),
        cluster=next(
            (Declared(spec=s, fields=f) for s, f in map(manifest.parse_cluster, found["cluster"])),
            None,
        ),
    )
    for name in LISTS:
        _require_unique(name_of(each.spec) for each in getattr(declaration, name))
    return declaration


def parse_one(kind: Kind, data: Any, read: Read) -> Declared[Any]:
    """Parses the manifest of one object. It may omit any field but the name."""
    match kind:
        case kinds.SERVICE:
            return _service(data)
        case kinds.SECRET:
            return _secret(data, read)
        case kinds.CONFIG:
            return _config(data, read)
        case kinds.ROUTE:
            spec, given = manifest.parse_route(data, partial=True)
        case _ if own := getattr(manifest, f"parse_{kind.field}", None):
            spec, given = own(data)
        case _:
            spec, given = manifest.parse(kind.spec, data, kind.field)
    return Declared(spec=spec, fields=given)


def name_of(named: Any) -> str:
    """Returns the `ObjectKey.name` for a spec or a request, which includes a custom kind."""
    name: str = named.name
    return key_of(named.kind, name) if hasattr(named, "kind") else name


def _require_unique(names: Iterable[str]) -> None:
    seen: set[str] = set()
    for name in names:
        if name in seen:
            raise InvalidInput("is declared more than once", path=f"{name}.name")
        seen.add(name)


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
    """Converts a certificate manifest to the secret that routes expect: the chain, then the key."""
    parsed, given = manifest.parse(_CertificateManifest, data, "certificate")
    parts = [
        _value(parsed, (name, "", f"{name}_src"), read, needed=True)
        for name in ("certificate", "key")
    ]
    value = b"".join((part or b"").rstrip(b"\n") + b"\n" for part in parts)
    return _converted_secret(parsed, given, value)


def _registry(data: Any) -> Declared[SecretSpec]:
    """Converts a registry manifest to the secret that `registry_secret` expects."""
    parsed, given = manifest.parse(_RegistryManifest, data, "registry")
    value = json.dumps({"username": parsed.username, "password": parsed.password}).encode()
    return _converted_secret(parsed, given, value)


def backup_target(data: Any) -> Declared[SecretSpec]:
    """Converts the manifest of a backup target to its secret."""
    parsed, _ = manifest.parse(_BackupTargetManifest, data, "backup_target")
    spec = SecretSpec(name=parsed.name, backup_target=True)
    value = backup_targets.encode(parsed, parsed.name)
    return Declared(spec=spec, fields=("name", "backup_target"), value=value)


def _converted_secret(parsed: Any, given: tuple[str, ...], value: bytes) -> Declared[SecretSpec]:
    spec = SecretSpec(name=parsed.name, export_to=parsed.export_to)
    names = tuple(name for name in given if name in ("name", "export_to"))
    return Declared(spec=spec, fields=names, value=value)


def _value(
    parsed: Any, keys: tuple[str, str, str], read: Read, *, needed: bool = False
) -> bytes | None:
    """Returns the value that a manifest specifies as text, as base64, or in a file."""
    plain, coded, source = keys
    given = [key for key in keys if key and getattr(parsed, key) is not None]
    if len(given) > 1:
        raise InvalidInput(f"only one of {' and '.join(given)} may be set", path=parsed.name)
    if not given:
        if needed:
            raise InvalidInput(f"is required unless {source} is set", path=f"{parsed.name}.{plain}")
        return None
    (key,) = given
    text: str = getattr(parsed, key)
    if key == source:
        return read(text)
    if key == plain:
        return text.encode()
    try:
        return base64.b64decode("".join(text.split()), validate=True)
    except (binascii.Error, ValueError):
        raise InvalidInput("is not valid base64", path=f"{parsed.name}.{coded}") from None
