"""Checks on generated manifests that `tofu apply` stores the same specs as `warren apply`.

Each seed applies the objects of all kinds to two clusters, and then changes them. It gives the
provider either YAML text or the same data as HCL. Objects that the CLI refuses are left out.
"""

import json
import os
import re
from contextlib import suppress
from random import Random
from typing import Any

import pytest
import yaml
from warren.client import declaration_files
from warren.client.client import connect
from warren.model import declarations, kinds
from warren.model.accesses import AccessRole
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.kinds import Kind

from tests.simulation.leader.manifests import JOBS, SERVICES, ManifestGenerator

SEEDS = range(int(os.environ.get("WARREN_TERRAFORM_SEEDS", "2")))
TEXTS = (
    *("", " x ", "022", "2.0", "1e3", "true", "no", "null", "~", "22:22", "2026-06-01"),
    *("${HOME}", "$${a}", "%{ if }", "é 日本 😀", "<a&b>", "a\\b \"c\" 'd'", "a: b # c"),
)
NUMBERS = (0, -1, 8080, 2**53 + 1, 2**63 - 1)
BARE = ("022", "0440", "2.0", "1.10", "1e3", "1.0e+3", "0x1F", "1_000", "22:22", "2026-06-01", "N")
"""The scalars that are written without quotes in YAML. HCL has no such values."""
FEATURES = ("global", "stateful", "autoscale", "sidecars", "priority", "placement", "schedules")


class Generator:
    """Generates manifests of every kind, with values that a conversion might change."""

    def __init__(self, seed: int, *, is_yaml: bool) -> None:
        self.random = Random(seed)
        self._bare = [f"BARE({each})" for each in BARE] if is_yaml else []
        self._services = ManifestGenerator(self.random, FEATURES, SERVICES)

    def manifests(self) -> list[tuple[Kind, dict[str, Any]]]:
        """Returns manifests with the same names and top-level keys on every call."""
        pick = self.random.choice
        mode = pick(["0700", "750", *["BARE(0440)"] * len(self._bare)])
        schema = {"type": "object", "properties": {"a": {"const": None}, "b": {}}}
        by_kind: dict[Kind, dict[str, Any]] = {
            kinds.SECRET: {"value": "x", "labels": self._map(), "keep_versions": pick([3, "04"])},
            kinds.CONFIG: {"content": f"{pick(TEXTS)}\r\n\t", "labels": self._map()},
            kinds.VOLUME: {"labels": self._map()},
            kinds.ROUTE: {**self._route("one"), "service": "base", "labels": self._map()},
            kinds.IMPORT: {"from": pick(["west", ["east"]]), "allow_from": pick([None, [], ["a"]])},
            kinds.ADMISSION_POLICY: {
                "kinds": ["route"],
                "require": "true",
                "params": [self._scalar() for _ in range(2)],
            },
            kinds.CUSTOM_RESOURCE_DEFINITION: {"schema": {**schema, "title": pick(TEXTS)}},
            kinds.CUSTOM_RESOURCE: {"kind": "site", "spec": {"a": None, "b": self._json(3)}},
        }
        assert {kinds.SERVICE, *by_kind} == set(kinds.OWNED)
        services = [*map(self._services.service, SERVICES), self._services.job(JOBS[0])]
        return [
            *((kind, {"name": "one", **each}) for kind, each in by_kind.items()),
            (kinds.VOLUME, {"name": "two", "mode": mode}),
            *((kinds.SERVICE, self._awkward(each)) for each in services),
        ]

    def _awkward(self, service: dict[str, Any]) -> dict[str, Any]:
        pick = self.random.choice
        return {
            **service,
            "env": self._map(),
            "labels": self._map(),
            "args": pick([None, [], [self._scalar(), self._scalar()]]),
            "user": pick([None, 1000, "0100"]),
            "stop_grace_period": pick([None, 90, "60s"]),
            "security": pick([None, {}, {"read_only": pick([None, "yes", True])}]),
            "routes": [self._route(service["name"])] if service.get("ports") else [],
        }

    def _route(self, name: str) -> dict[str, Any]:
        def headers() -> dict[str, Any]:
            return {key: self.random.choice([None, "022", 1]) for key in self._keys("X-A", "X-B")}

        host = f"{name}.example"
        return {"host": host, "request_headers": headers(), "response_headers": headers()}

    def _map(self) -> dict[str, Any] | None:
        found = {key: self._scalar() for key in self._keys("A", "N", "on", "null", "b_1")}
        return self.random.choice([None, found, found, found])

    def _json(self, depth: int) -> Any:
        if not depth:
            return self.random.choice([None, True, 0.1, 1e-7, [], {}, self._scalar()])
        items = {key: self._json(depth - 1) for key in self._keys("a", "é.b", "${c}", "1")}
        return self.random.choice([items, list(items.values())])

    def _keys(self, *keys: str) -> list[str]:
        return self.random.sample(keys, self.random.randint(0, len(keys)))

    def _scalar(self) -> Any:
        return self.random.choice([*TEXTS, *NUMBERS, *self._bare * 2])


def as_yaml(kind: Kind, manifest: dict[str, Any]) -> str:
    document = {"service": manifest} if kind is kinds.SERVICE else {kind.section: [manifest]}
    return re.sub(r"BARE\((.*?)\)", r"\1", yaml.safe_dump(document, allow_unicode=True))


def as_resource(kind: Kind, manifest: dict[str, Any], *, is_yaml: bool) -> str:
    rest = {key: value for key, value in manifest.items() if key != "value"}
    arguments = {key: manifest[key] for key in ("name", "kind") if key in manifest}
    arguments |= {"manifest_yaml": as_yaml(kind, rest)} if is_yaml else {"manifest": rest}
    arguments |= {"value_wo": manifest["value"]} if "value" in manifest else {}
    arguments |= {"wait": False} if kind in (kinds.SERVICE, kinds.ROUTE) else {}
    lines = "".join(f"{k} = {json.dumps(v, ensure_ascii=False)}\n" for k, v in arguments.items())
    escaped = lines.replace("$", r"\u0024").replace("%", r"\u0025")
    return f'resource "warren_{kind.field}" "{manifest["name"]}" {{\n{escaped}}}\n'


def stored(manager) -> dict[str, Any]:
    found = {
        f"{kind.name} {name}": each.spec
        for kind in kinds.OWNED
        for name, each in getattr(manager.state, kind.section).items()
        if not name[-1].isdigit()  # The cluster creates the volumes of slots in its own time.
    }
    return found | {name: each.versions[-1].data for name, each in manager.state.configs.items()}


@pytest.mark.parametrize("is_yaml", [False, True], ids=["hcl", "yaml"])
@pytest.mark.parametrize("seed", SEEDS)
def test_tofu_stores_what_the_cli_stores(
    tofu, gateway, manager, start_manager, tmp_path, seed, is_yaml
):
    tofu.environment |= gateway.variables(AccessRole.OPERATOR)
    generator, reference = Generator(seed, is_yaml=is_yaml), start_manager("c2")
    accepted: dict[tuple[Kind, str], dict[str, Any]] = {}

    def apply(client, text: str) -> None:
        file = tmp_path / "manifest.yml"
        file.write_text(text)
        sections = declaration_files.sections_of([str(file)])
        client.apply_declaration(declarations.parse(sections, declaration_files.read))

    with connect(endpoints=[reference.listen_unix(tmp_path / "reference.sock")]) as client:
        for each in (client, gateway.client):
            apply(each, "{name: base, image: 'good:0', ports: [{target: 80}]}")
            apply(each, "custom_resource_definitions: {site: {}}")
        for _ in ("create", "update"):
            for kind, manifest in generator.manifests():
                # The CLI keeps a key that is omitted, whereas the provider resets it.
                reset = dict.fromkeys(accepted.get((kind, manifest["name"]), ()))
                with suppress(InvalidInput, FailedPrecondition):
                    apply(client, as_yaml(kind, reset | manifest))
                    accepted[kind, manifest["name"]] = manifest

            tofu.apply(
                "".join(as_resource(k, each, is_yaml=is_yaml) for (k, _), each in accepted.items())
            )

            assert stored(manager) == stored(reference)
            assert tofu.plan().actions == {}
    assert {kind for kind, _ in accepted} == set(kinds.OWNED)
