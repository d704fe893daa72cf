"""An example of every kind in `model/kinds.py`, which the tests send on every path."""

import json
import shlex
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from warren import reports
from warren.client import Client, objects
from warren.model import declarations, kinds
from warren.model.kinds import Kind
from warren.model.nodes import NodeState
from warren.testing.builders import a_node

from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.peering import add_border_nodes


@dataclass(frozen=True, kw_only=True)
class Example:
    """How to create an object, and a change that must leave its other fields as they are."""

    manifest: Mapping[str, Any] = field(default_factory=dict)
    create: str | None = None
    """The options of `create` that correspond to `manifest`, or None if there is no `create`."""
    change: Mapping[str, Any] = field(default_factory=dict)
    update: str = ""
    """The options of `update` that correspond to `change`."""
    rm: str = ""
    prefix: str = ""
    """The text before each name."""


RULE = {"kinds": ["route"], "require": "true"}
SCHEMA = {"type": "object"}
FILES = {"schema.json": json.dumps(SCHEMA), "spec.json": '{"size": 1}'}
LABELS = {"change": {"labels": {"team": "a"}}, "update": "--label team=a"}
EXAMPLES: Mapping[Kind, Example] = {
    kinds.SERVICE: Example(
        manifest={"image": "web:1", "replicas": 2},
        create="web:1 --replicas 2",
        change={"working_dir": "/srv"},
        update="--working-dir /srv",
    ),
    kinds.ROUTE: Example(
        manifest={"host": "NAME.example", "redirect": "https://x.example"},
        create="--host NAME.example --redirect https://x.example",
        **LABELS,
    ),
    kinds.IMPORT: Example(
        manifest={"from": ["west"], "service": "NAME-remote"},
        create="--from west --service NAME-remote",
        change={"allow_from": ["web"]},
        update="--allow-from web",
    ),
    kinds.SECRET: Example(
        manifest={"value": "x", "keep_versions": 3},
        create="--from-literal x --keep-versions 3",
        **LABELS,
    ),
    kinds.CONFIG: Example(
        manifest={"content": "x", "keep_versions": 3},
        create="--from-literal x --keep-versions 3",
        **LABELS,
    ),
    kinds.VOLUME: Example(manifest={"mode": "0700"}, create="--mode 0700", **LABELS),
    kinds.ADMISSION_POLICY: Example(
        manifest=RULE,
        create="--kind route --require true",
        change={"action": "warn"},
        update="--action warn",
    ),
    kinds.CUSTOM_RESOURCE_DEFINITION: Example(
        manifest={"schema": SCHEMA},
        create="--schema schema.json",
        change={"controlled": True},
        update="--controlled",
    ),
    kinds.CUSTOM_RESOURCE: Example(
        manifest={"spec": {"size": 1}}, create="--spec spec.json", prefix="site/"
    ),
    kinds.NODE: Example(
        manifest={"labels": {"zone": "a"}},
        change={"weight": 50},
        update="--weight 50",
        rm="--force",
    ),
    kinds.RANKING: Example(
        manifest={"scores": {"m1": 1}},
        create="--score m1=1",
        change={"exclude": {"m2": "noisy"}},
        update="--exclude m2=noisy",
    ),
    kinds.PEERING: Example(),
}


@dataclass(frozen=True)
class Objects:
    """The objects of one kind in a test's cluster."""

    kind: Kind
    client: Client
    manager: InMemoryManager

    @property
    def example(self) -> Example:
        return EXAMPLES[self.kind]

    def name(self, short: str) -> str:
        return self.example.prefix + short

    def words(self, text: str, short: str) -> list[str]:
        """Returns the name and the options of a command."""
        return [self.name(short), *shlex.split(text.replace("NAME", short))]

    def manifest(self, short: str, values: Mapping[str, Any]) -> dict[str, Any]:
        """Returns a manifest with these values for the named object."""
        kind = {"kind": self.example.prefix[:-1]} if self.example.prefix else {}
        return {**kind, "name": short, **json.loads(json.dumps(values).replace("NAME", short))}

    def create(self, *names: str) -> None:
        for short in names:
            if self.kind is kinds.NODE:
                self.manager.add_node(a_node(short, state=NodeState.DOWN))
            if self.kind is kinds.PEERING:
                add_border_nodes(self.manager, "m2")
                self.client.invite_peer(short)
            else:
                self.apply(self.manifest(short, self.example.manifest))

    def apply(self, manifest: Mapping[str, Any]) -> None:
        """Applies a manifest as a declaration, or directly if the kind is in none."""
        if self.kind in kinds.DECLARED:
            self.client.apply_declaration(
                declarations.parse({self.kind.section: [manifest]}, bytes)
            )
        else:
            one = declarations.parse_one(self.kind, manifest, bytes)
            getattr(self.client, f"apply_{self.kind.field}")(one.spec, one.fields)

    def spec(self, short: str) -> Any:
        """Returns the stored spec, or None if the object is missing or being removed."""
        view = objects.find(self.client, self.kind, self.name(short))
        if view is None or reports.of_kind(self.kind)(view).get("removing"):
            return None
        return self.kind.spec_of(view)

    def expected(self, short: str, *, changed: bool = False) -> Any:
        """Returns the spec that the example describes, with or without its change."""
        values = {**self.example.manifest, **(self.example.change if changed else {})}
        return declarations.parse_one(self.kind, self.manifest(short, values), bytes).spec
