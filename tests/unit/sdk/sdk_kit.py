"""Runs the SDK's loops in threads, against the in-memory manager."""

import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import timedelta
from typing import Any

from warren.client import Client, contexts, issuing
from warren.model import json_objects
from warren.model.accesses import AccessRole
from warren.model.custom_resources import CustomResourceDefinitionSpec, CustomResourceSpec

from tests.harness.in_memory.manager import InMemoryManager

KIND = "website"
TIMEOUT = 30.0


@contextmanager
def running(loop: Callable[..., None], *arguments: Any, **options: Any) -> Iterator[None]:
    """Runs `sdk.run` or `sdk.rank` during the block, and raises its error afterwards."""
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(loop, *arguments, stop=stop, **options)
        try:
            yield
        finally:
            stop.set()
            done.result(TIMEOUT)


def define(client: Client, kind: str = KIND, *, controlled: bool = True) -> None:
    schema = json_objects.encode({"type": "object", "additionalProperties": True})
    spec = CustomResourceDefinitionSpec(name=kind, schema=schema, controlled=controlled)
    client.apply_custom_resource_definition(spec, ("name", "schema", "controlled"))


def put(client: Client, name: str = "shop", **spec: object) -> int:
    """Applies a website, and returns its version."""
    manifest = CustomResourceSpec(kind=KIND, name=name, spec=json_objects.encode(spec))
    return client.apply_custom_resource(manifest).version


def save_context(
    manager: InMemoryManager, root: Client, name: str, role: AccessRole, *controls: str
) -> str:
    """Issues a credential, saves it as a context for the in-memory manager, and returns `name`."""
    issued = issuing.issue(root, name, role=role, valid=timedelta(days=1), controls=controls)
    context = contexts.Context(
        cluster=issued.cluster,
        endpoints=(manager.listen_tls(),),
        ca_cert=issued.ca_cert,
        client_cert=issued.client_cert,
        client_key=issued.client_key,
    )
    contexts.save(name, context)
    return name
