"""Declarations, the deployment playbooks and the provider cover every kind that they can."""

import os
import re

import pytest
import yaml
from warren.model import declarations, kinds
from warren.model.declarations import Declaration, Ownership

from tests.kinds.examples import Objects
from tests.modules.conftest import ROOT

PLAYBOOKS = ["deploy-service.yml", "canary-service.yml", "blue-green-service.yml"]
WEB = {"name": "web", "image": "web:1"}


@pytest.mark.parametrize("kind", kinds.DECLARED, ids=lambda kind: kind.name)
def test_an_omitted_key_keeps_its_value(objects):
    objects.apply(objects.manifest("one", objects.example.change))

    assert objects.spec("one") == objects.expected("one", changed=True)


@pytest.mark.parametrize("kind", kinds.OWNED, ids=lambda kind: kind.name)
def test_an_owner_prunes_only_its_own_objects(objects, client):
    sections = {objects.kind.section: [objects.manifest("two", objects.example.manifest)]}
    client.apply_declaration(declarations.parse(sections, bytes), Ownership(owner="team"))
    prune = Ownership(owner="team", prune=True, prune_volumes=True, allow_empty=True)

    client.apply_declaration(Declaration(), prune)

    assert (objects.spec("one"), objects.spec("two")) == (objects.expected("one"), None)


@pytest.mark.parametrize("name", PLAYBOOKS)
def test_a_playbook_applies_every_section_of_a_file(playbook, client, manager, tmp_path, name):
    every = [Objects(kind, client, manager) for kind in kinds.OWNED]
    sections = {each.kind.section: [each.manifest("two", each.example.manifest)] for each in every}
    sections["services"][0]["name"] = "other"  # An import must not have the name of a service.
    sections["configs"].append({"name": "beside", "src": "schema.json"})
    sections["registries"] = {"hub": {"username": "anna", "password": "hunter2-hunter2"}}
    sections["nodes"] = {"m2": {"weight": 50}}
    sections["cluster"] = {"task_history": 2}
    (tmp_path / "all.yml").write_text(yaml.safe_dump({"service": WEB, **sections}))

    result = playbook(name, "-e", f"@{os.path.relpath(tmp_path, ROOT)}/all.yml", "-vvv", "--diff")

    assert result.code == 0, result.output[-3000:]
    assert [each.kind.name for each in every if each.spec("two") is None] == ["service"]
    assert set(manager.state.services) == {"web", "other"}
    assert {"hub", "two"} == set(manager.state.secrets)
    assert "beside" in manager.state.configs
    assert client.get_node("m2").node.spec.weight == 50
    assert client.get_cluster().spec.task_history == 2
    assert "hunter2" not in result.output


@pytest.mark.parametrize(
    ("sections", "message"),
    [
        ({"secrets": {"db": {"valu": "x"}}}, "valu"),
        ({"volumes": [{"name": "data"}, "logs"]}, "is not a mapping"),
    ],
)
def test_a_playbook_refuses_a_file_with_a_bad_section(
    playbook, manager, tmp_path, sections, message
):
    (tmp_path / "bad.yml").write_text(yaml.safe_dump({"service": WEB, **sections}))

    result = playbook("deploy-service.yml", "-e", f"@{tmp_path}/bad.yml")

    assert result.code != 0
    assert message in result.output
    assert not manager.state.services


def test_variables_that_only_share_the_name_of_a_section_are_not_applied(
    playbook, manager, tmp_path
):
    service = {**WEB, "env": {"A": "{{ secrets.token }}-{{ cluster }}"}}
    variables = {"service": service, "secrets": {"token": "t"}, "cluster": "eu"}
    (tmp_path / "web.yml").write_text(yaml.safe_dump(variables))
    inventory = {"all": {"hosts": {"localhost": {"volumes": {"disk": {"size": 1}}}}}}
    (tmp_path / "hosts.yml").write_text(yaml.safe_dump(inventory))

    result = playbook(
        "deploy-service.yml", "-e", f"@{tmp_path}/web.yml", "-i", str(tmp_path / "hosts.yml")
    )

    assert result.code == 0, result.output
    assert manager.state.services["web"].spec.env == {"A": "t-eu"}
    assert not manager.state.secrets
    assert not manager.state.volumes
    assert "secrets is not applied" in result.output


def test_the_provider_has_a_resource_for_every_kind_that_can_have_an_owner():
    """tests/terraform/test_terraform_every_kind.py runs the resources."""
    source = (ROOT / "extensions/terraform/internal/provider/kinds.go").read_text()

    assert sorted(re.findall(r'name: "(\w+)"', source)) == sorted(k.field for k in kinds.OWNED)
