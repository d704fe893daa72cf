"""Tests the views of a task's containers."""

from warren.model import containers, hardening
from warren.model.security import Security
from warren.model.services import TaskTemplate
from warren.model.sidecars import Sidecar


def test_a_registry_secret_is_inherited_only_within_its_registry() -> None:
    images = ("one.example/tunnel:1", "other.example/tunnel:1")
    sidecars = tuple(Sidecar(name=image[:3], image=image) for image in images)
    template = TaskTemplate(image="one.example/web:1", registry_secret="pull", sidecars=sidecars)

    views = containers.containers_of(template)

    assert [view.registry_secret for view in views] == ["pull", "pull", ""]
    assert containers.map_containers(template, lambda _, view: view) == template


def test_each_container_is_hardened_by_its_own_setting() -> None:
    sidecar = Sidecar(name="tunnel", image="tunnel:1", security=Security(hardened=True))

    template = hardening.in_effect(TaskTemplate(image="web:1", init=True, sidecars=(sidecar,)))

    views = containers.containers_of(template)
    assert [(view.security.read_only, view.init) for view in views] == [(None, True), (True, False)]
