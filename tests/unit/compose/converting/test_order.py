"""Tests the deployment order of services, and which of them must share a node."""

import pytest
from warren.compose.converting.affinity import required_affinities
from warren.compose.converting.waves import required_conditions, waves
from warren.model.dependencies import DependencyCondition
from warren.model.errors import InvalidInput

from tests.unit.compose.converting.shop import convert_services, plain_web

STARTED, HEALTHY, COMPLETED = (
    DependencyCondition.SERVICE_STARTED,
    DependencyCondition.SERVICE_HEALTHY,
    DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY,
)


def test_a_service_is_deployed_as_early_as_possible() -> None:
    dependencies = {"web": {"db": HEALTHY, "setup": COMPLETED}, "setup": {"db": STARTED}}

    assert waves(["web", "setup", "db", "mail"], dependencies) == (
        ("db", "mail"),
        ("setup",),
        ("web",),
    )
    assert required_conditions(dependencies) == {"db": HEALTHY, "setup": COMPLETED}


def test_a_dependency_cycle_is_reported() -> None:
    with pytest.raises(InvalidInput) as error:
        waves(["a", "b"], {"a": {"b": STARTED}, "b": {"a": STARTED}})

    assert str(error.value) == "depends_on has a cycle: a waits for b waits for a"


def test_a_dependency_cycle_is_reported_with_the_other_errors() -> None:
    depends = {"condition": "service_started"}
    converted = convert_services(
        {
            "a": {"image": "a:1", "depends_on": {"b": depends}, "tty": True},
            "b": {"image": "b:1", "depends_on": {"a": depends}, "uts": "host"},
        }
    )

    assert [str(each) for each in converted.refusals] == [
        "compose.yaml:8: services.b.uts: each task has its own hostname: remove this key",
        "services: depends_on has a cycle: shop-a waits for shop-b waits for shop-a",
    ]


@pytest.mark.parametrize(
    ("mounted", "ending", "found"),
    [
        ({"a": ["x"], "b": ["x"], "c": ["x", "y"]}, "", {}),
        ({"a": ["x"], "b": ["y"], "c": ["x", "y"]}, "", {"b": "a"}),
        ({"a": ["x"], "b": ["y"], "c": ["y", "x"], "d": ["z"], "e": ["z", "y"]}, "", {
            "b": "a", "d": "a"
        }),
        ({"a": ["x"], "b": ["x"], "c": ["y"], "d": ["x", "y"]}, "a", {"c": "b"}),
        ({"a": ["x"], "b": ["y"], "c": ["x", "y"]}, "ab", {}),
    ],
)  # fmt: skip
def test_first_users_of_volumes_that_one_service_mounts_are_colocated(
    mounted: dict[str, list[str]], ending: str, found: dict[str, str]
) -> None:
    assert required_affinities(mounted, mounted, ending) == found


def test_the_manifests_of_a_project_express_the_colocation() -> None:
    def mounts(*names: str) -> list[dict[str, str]]:
        return [{"type": "volume", "source": name, "target": f"/{name}"} for name in names]

    converted = convert_services(
        {
            "php": {"image": "php:1", "volumes": mounts("html")},
            "certbot": {"image": "certbot:1", "volumes": mounts("certs")},
            "web": {"image": "web:1", "volumes": mounts("html", "certs")},
        },
        volumes={"html": {}, "certs": {}},
    )

    assert converted.sections["services"][1] == {
        **plain_web("certbot"),
        "mounts": [{"source": "shop-certs", "target": "/certs", "from_image": True}],
        "placement": {"with": ["shop-php"]},
        "update": {"order": "stop_first"},
        "allow_from": ["shop-php", "shop-web"],
    }
