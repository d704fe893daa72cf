"""Tests that the cluster would accept the example manifests in the docs."""

import pytest
from warren.core.plans import services
from warren.core.specs import file_references
from warren.model.manifest import parse_service
from warren.model.services import ServiceSpec
from warren.state import mounts, routes
from warren.testing.builders import a_config, a_secret, a_state, a_volume

from tests.harness.documented import services_in

_CONTENT = b'{"defaultAction": "SCMP_ACT_ALLOW"}'
"""The content of every config, because a service may use one as its seccomp profile."""


@pytest.mark.parametrize(
    "page",
    [
        *(
            "deploy/health-checks.md",
            "deploy/jobs.md",
            "tasks/placement.md",
            "images/registries.md",
            "deploy/rollouts.md",
            "deploy/secrets.md",
        ),
        "security/container-security.md",
        *(
            "networking/ingress.md",
            "networking/ingress-recipes.md",
            "deploy/services.md",
            "storage/volumes.md",
        ),
    ],
)
def test_the_services_in_the_docs_are_valid(page: str) -> None:
    found = services_in(page)

    assert found
    for manifest in found:
        spec, _ = parse_service(manifest)
        state = a_state(
            secrets=[a_secret(name) for name in _secrets_of(spec)],
            configs=[a_config(each.name, _CONTENT) for each in spec.configs],
            volumes=[a_volume(each.source) for each in mounts.volume_mounts(spec)],
        )
        services.check(file_references.resolve(spec, None, (), state), state)


def _secrets_of(spec: ServiceSpec) -> set[str]:
    of_routes = {name for route in spec.routes for name in routes.secrets_of(route)}
    return {each.name for each in spec.secrets} | of_routes | ({spec.registry_secret} - {""})
