"""Describes two teams that share a cluster, for the tests of credentials that have stacks."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

from warren.client import issuing
from warren.client.client import Client
from warren.model import declarations
from warren.model.accesses import AccessRole
from warren.model.declarations import Ownership

PRIVATE = "only-for-the-other-team"
"""A value that the stack shop must never see."""
STACKS = {
    "shop": {
        "hosts": ["shop.example", "*.Apps.Example"],
        "published_ports": ["8100-8149", "8150-8199", 9000],
        "shared": {
            "secrets": ["company-registry"],
            "services": ["sso"],
            "volumes": ["assets"],
            "images": ["base/python"],
        },
    },
    "pay": {"hosts": ["pay.example", "pay.apps.example"]},
}


def objects_of(stack: str, value: str) -> dict[str, Any]:
    """Returns the sections of a declaration in which most objects are named `STACK-x`."""
    name, common = f"{stack}-x", {"image": "app:1", "stack": stack, "env": {"KEY": value}}
    service = {
        **common,
        "name": name,
        "ports": [{"target": 80}],
        "secrets": [{"name": name}],
        "configs": [{"name": name}],
    }
    return {
        "services": [service, {**common, "name": f"{stack}-job", "mode": "job"}],
        "routes": [{"name": name, "host": f"{stack}.example", "service": name, "tls": "off"}],
        "secrets": [{"name": name, "value": value, "labels": {"note": value}}],
        "configs": [{"name": name, "content": value}],
        "volumes": [{"name": name, "labels": {"note": value}}],
    }


PAY = objects_of("pay", PRIVATE)


def apply(
    client: Client, owned: Ownership | None = None, *, dry_run: bool = False, **sections: Any
) -> Any:
    """Applies a declaration with these sections."""
    if "cluster" in sections:
        sections["cluster"] = [sections["cluster"]]
    declaration = declarations.parse(sections, lambda _: b"")
    return client.apply_declaration(declaration, owned or Ownership(), dry_run=dry_run)


def context_for(
    manager: Any, operator: Client, directory: Path, name: str, role: AccessRole, *stacks: str
) -> None:
    """Issues a credential for an in-memory manager, and saves it as the context `name`."""
    found = issuing.issue(operator, name, role=role, valid=timedelta(days=1), stacks=stacks)
    file = directory / f"contexts/{name}.yml"
    issuing.write(file, replace(found, endpoints=(manager.listen_tls(),)))
