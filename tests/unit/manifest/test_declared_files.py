"""Tests reading declarations with manifests of every kind from text and files."""

import json
from pathlib import Path

import pytest
from warren.client import declaration_files
from warren.model import declarations, manifest_text
from warren.model.declarations import Declaration, Declared
from warren.model.errors import InvalidInput
from warren.model.nodes import NodeSpec
from warren.model.secrets import ConfigSpec, SecretSpec
from warren.model.volumes import VolumeSpec

ALL = """
secrets:
  db: {value: 0123, labels: {team: shop}}
  raw: {value_base64: AAE=}
configs: [{name: app, src: app.ini}]
volumes: {data:}
certificates:
  tls: {certificate: CHAIN, key_src: key.pem}
registries: {hub: {username: me, password: hidden}}
nodes: {w1: {labels: {zone: north}}}
my_variable: for Ansible
"""


def read(directory: Path) -> Declaration:
    found = declaration_files.sections_of([str(directory)])
    return declarations.parse(found, declaration_files.read)


def test_every_kind_is_read_from_the_files_of_a_directory(tmp_path: Path) -> None:
    (tmp_path / "all.yml").write_text(ALL)
    (tmp_path / "app.ini").write_bytes(b"\xff\n")
    (tmp_path / "key.pem").write_text("KEY\n")
    (tmp_path / "templates").mkdir()
    (tmp_path / "templates" / "other.yml").write_text("- not a manifest")

    found = read(tmp_path)

    credentials = json.dumps({"username": "me", "password": "hidden"}).encode()
    labelled = SecretSpec(name="db", labels={"team": "shop"})
    assert found == Declaration(
        secrets=(
            Declared(spec=labelled, fields=("name", "labels"), value=b"0123"),
            Declared(spec=SecretSpec(name="raw"), fields=("name",), value=b"\0\1"),
            Declared(spec=SecretSpec(name="tls"), fields=("name",), value=b"CHAIN\nKEY\n"),
            Declared(spec=SecretSpec(name="hub"), fields=("name",), value=credentials),
        ),
        configs=(Declared(spec=ConfigSpec(name="app"), fields=("name",), value=b"\xff\n"),),
        volumes=(Declared(spec=VolumeSpec(name="data"), fields=("name",)),),
        nodes=(
            Declared(spec=NodeSpec(name="w1", labels={"zone": "north"}), fields=("name", "labels")),
        ),
    )


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("services: [{name: web}, {name: web}]", "web.name: is declared more than once"),
        (
            "{secrets: {a: {value: b}}, registries: {a: {username: b, password: c}}}",
            "a.name: is declared more than once",
        ),
        ("secrets: {a: {value: b, src: c}}", "a: only one of value and src may be set"),
        ("secrets: {a: {value: [hunter2]}}", "a.value: a list is not a string"),
        ("secrets: {a: {value_base64: '?'}}", "a.value_base64: is not valid base64"),
        ("secrets: {a: {valeu: b}}", "a.valeu: unknown key (did you mean value?)"),
        ("certificates: {a: {certificate: b}}", "a.key: is required unless key_src is set"),
        ("{volume: {data: {}}, services: {web: {}}}", "volume: unknown key (did you mean volumes?"),
        ("secrets:\n  a: {value: !vault x}", "FILE: line 2 is encrypted with ansible-vault; pass "),
        ("configs: {a: {src: none}}", "DIRECTORY/none: cannot read: No such file or directory"),
    ],
)
def test_errors_are_reported_in_one_line(tmp_path: Path, text: str, said: str) -> None:
    file = tmp_path / "all.yml"
    file.write_text(text)

    with pytest.raises(InvalidInput) as refused:
        read(tmp_path)

    line = str(refused.value).replace(str(file), "FILE").replace(str(tmp_path), "DIRECTORY")
    assert line.startswith(said)


def test_a_directory_without_manifests_is_rejected_unless_it_may_be_empty(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match=r"contains no \.yml or \.yaml file"):
        declaration_files.sections_of([str(tmp_path)])

    assert declaration_files.sections_of([str(tmp_path)], allow_empty=True) == {}


def test_variables_beside_a_service_are_left_to_ansible() -> None:
    text = b"{service: {name: web}, config: production, deploy_wait: false}"

    assert manifest_text.sections_in(text, "web.yml") == {"services": [{"name": "web"}]}
