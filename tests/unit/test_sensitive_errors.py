"""No error repeats a sensitive value, however the input around it is malformed.

A seeded generator puts a marker into a sensitive field, with the mistakes that people make there.
"""

import json
import random
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.errors import AnsibleLookupError
from ansible_collections.warren.core.plugins.lookup import answers
from warren.compose import converting, reading
from warren.model import declarations, manifest_text
from warren.model.errors import InvalidInput

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.modules import in_process
from tests.unit.cli.command import Run, warren
from tests.unit.manager.gateway.gateway_kit import a_site

__all__ = ["config_dir", "endpoint", "manager", "start_manager", "warren"]

MARKERS = ("hunter2", "73519")
BEFORE = ("", "", "", "!", "!!", "!a!", "!!int ", "!!bool ", "!!float ", "!!binary ", "*", "&", "@",
          "%", "|", ">", "[", "{", '"', "'", '"\\', "a,", "a, ", "a,b,", "a: ", "- ", "? ", "0",
          "0.", "a$", "${", "a${!", "a ", "a\n", "a=", "é", "\t")  # fmt: skip
AFTER = (
    "",
    "",
    "",
    ",a",
    ": a",
    ":",
    "]",
    "}",
    '"',
    "'",
    " a",
    "=a",
    "\n",
    "\\",
    ".50",
    "+a",
    "\0",
)
WEB = "name: web, image: a"
MANIFESTS = (
    "secrets:\n  db:\n    value: VALUE\n",
    "secrets:\n  db:\n    value:VALUE\n",
    "secrets:\n  db: VALUE\n",
    "secrets:\n  - VALUE\n",
    "secrets: {db: {value: VALUE}}",
    "secrets: {db: {value:VALUE}}",
    "secrets: {db: {value_base64: VALUE}}",
    "secrets: {db: {value: [VALUE]}}",
    "certificates: {a: {certificate: a, key: VALUE}}",
    "registries: {hub: {username: a, password: VALUE}}",
    "registries:\n  hub:\n    username:\n      password: VALUE\n",
    "name: web\nimage: a\nenv:\n  A: VALUE\n",
    "name: web\nimage: a\nenv:\n  - A=VALUE\n",
    "name: web\nimage: a\nenv:\n  A=VALUE\n",
    "name: web\nimage: a\nshm_size:\n  env:\n    A: VALUE\n",
    "name: web\nimage: a\nsidecars:\n  name: a\n  env:\n    A: VALUE\n",
    f"service: {{{WEB}, env: {{A: VALUE}}}}",
    f"service: {{{WEB}, env: {{A=VALUE}}}}",
    f"service: {{{WEB}, env: {{A: [VALUE]}}}}",
    f"service: {{{WEB}, args: VALUE}}",
    f"service: {{{WEB}, registry_auth: 'a:VALUE'}}",
    f"service: {{{WEB}, registry_auth: {{username: a, password: VALUE}}}}",
    f"service: {{{WEB}, sidecars: [{{name: a, image: a, env: {{A: VALUE}}}}]}}",
    f"service: {{{WEB}, health: {{http: {{path: VALUE}}}}}}",
    f"service: {{{WEB}, health: {{http: {{path: /, headers: {{A: VALUE}}}}}}}}",
    f"service: {{{WEB}, routes: [{{host: a.example, request_headers: {{A: VALUE}}}}]}}",
    "A=VALUE\n",
)
COMPOSE = "services:\n  web:\n    image: a\n"
PROJECTS = (
    {"compose.yaml": f"{COMPOSE}    environment:\n      A: VALUE\n"},
    {"compose.yaml": f"{COMPOSE}    environment:\n      - A=VALUE\n"},
    {"compose.yaml": f"{COMPOSE}    environment:\n      A=VALUE\n"},
    {"compose.yaml": f"{COMPOSE}    environment: {{A: VALUE}}\n"},
    {"compose.yaml": f"{COMPOSE}    command: run VALUE\n"},
    {"compose.yaml": "services: {web: {image: a, command: VALUE}}"},
    {"compose.yaml": f"{COMPOSE}    x-warren: {{env: {{A: VALUE}}}}\n"},
    {"compose.yaml": "A=VALUE\n"},
    {"compose.yaml": f"{COMPOSE}    environment: [A]\n", ".env": "A=VALUE\n"},
    {"compose.yaml": COMPOSE, ".env": "A VALUE\n"},
    {"compose.yaml": f"{COMPOSE}    env_file: a.env\n", "a.env": "A=VALUE\n"},
    {"compose.yaml": f"{COMPOSE}    env_file: a.env\n", "a.env": 'A="VALUE"\n'},
    {"compose.yaml": f"{COMPOSE}    env_file: [{{path: a.env, format: raw}}]", "a.env": "A VALUE"},
)


def values(count: int) -> Iterator[str]:
    choose = random.Random(66).choice
    found = (choose(BEFORE) + choose(MARKERS) + choose(AFTER) for _ in range(count))
    # These are keys like any other, which errors name.
    return (each for each in found if not re.match(r"\? |(a\n|- )?\w+:", each))


def manifests(count: int) -> Iterator[str]:
    return (each.replace("VALUE", value) for value in values(count) for each in MANIFESTS)


def parsed_manifests(count: int) -> Iterator[Any]:
    """Yields what Ansible or a script makes of the manifests, where that is JSON."""
    for text in manifests(count):
        with suppress(Exception):
            if isinstance(data := json.loads(json.dumps(yaml.safe_load(text))), dict):
                yield (
                    data if data.keys() & {"service", *declarations.SECTIONS} else {"service": data}
                )


def leaks(messages: dict[str, str]) -> dict[str, str]:
    """Returns one input for each kind of message that has a marker."""
    assert len(messages) > 10, "too few of the inputs are malformed"
    found = (
        (given, text) for given, text in messages.items() if re.search("|".join(MARKERS), text)
    )
    return dict({text[-25:]: (given, text) for given, text in found}.values())


def errors_of(inputs: Iterator[Any], read: Callable[[Any], object]) -> dict[str, str]:
    found = {}
    for each in inputs:
        try:
            read(each)
        except InvalidInput as error:
            found[str(each)] = str(error)
    assert [text for text in found.values() if ": " not in text] == [], "a place is missing"
    return found


def read_manifest(text: str) -> None:
    declarations.parse(manifest_text.sections_in(text.encode(), "f.yml"), lambda _: b"a")


def test_errors_in_manifests() -> None:
    assert leaks(errors_of(manifests(120), read_manifest)) == {}


def test_errors_and_notes_of_compose_projects(tmp_path: Path) -> None:
    notes = {}

    def read(files: dict[str, str]) -> None:
        for name, text in {".env": "", **files}.items():
            (tmp_path / name).write_text(text)
        project = reading.load(directory=tmp_path, project_name="shop")
        notes[str(files)] = str(converting.convert(project).notes)

    projects = (
        {name: text.replace("VALUE", value) for name, text in files.items()}
        for value in values(80)
        for files in PROJECTS
    )

    assert leaks(errors_of(projects, read) | notes) == {}


def test_errors_of_the_module(endpoint: str, tmp_path: Path) -> None:
    environment = {"HOME": str(tmp_path), "WARREN_ENDPOINTS": endpoint}
    found = {}
    for data in parsed_manifests(12):
        sections = {"services": [data["service"]]} if "service" in data else data
        task = {"warren.core.warren_apply": {"sections": sections}, "check_mode": True}
        if (result := in_process.call(task, environment))["failed"]:
            found[str(data)] = str(result)

    assert leaks(found) == {}


async def test_errors_of_the_rest_api() -> None:
    found = {}
    async with a_site() as site:
        for data in parsed_manifests(12):
            verb, path, body = "POST", "/declaration", data
            if "service" in data:
                verb, path, body = "PUT", "/services/web", data["service"]
            elif isinstance(data.get("secrets"), dict) and "db" in data["secrets"]:
                verb, path, body = "PUT", "/secrets/db", data["secrets"]["db"]
            response = await site.ask(verb, f"{path}?dry_run=true", body)
            assert response.status in (200, 400), (data, response.body)
            found |= {str(data): str(response.body)} if response.status == 400 else {}

    assert leaks(found) == {}


def test_errors_in_options(warren: Run) -> None:
    create = ("service", "create", "web", "a", "--dry-run")
    found = {}
    for value in values(8):
        for words in (
            (*create, f"--env=={value}"),
            (*create, f"--env=A:{value}"),
            (*create, f"--health-header=A: {value}"),
            (*create, f"--health-command=run '{value}"),
            ("job", "run", "a", f"--args=run '{value}"),
            ("secret", "create", "db", f"a{value}"),
            ("service", "update", "web", "--env", "A=a", f"a{value}"),
        ):
            if (ran := warren(*words)).code:
                found[str(words)] = ran.err

    assert leaks(found) == {}


def test_errors_in_survey_answers() -> None:
    found = {}
    for text in (*values(100), *manifests(5)):
        for default in ({}, []):
            try:
                answers.read("service", text, default)
            except AnsibleLookupError as error:
                found[text] = str(error)

    assert leaks(found) == {}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            "secrets:\n  db:\n    value: !hunter2\n",
            "f.yml:3: a value cannot start with !; put it in quotes",
        ),
        (
            "secrets: {db: {value: a,b}}",
            "db: the key after value is unknown; if it is a part of that value, put the value in "
            "quotes",
        ),
        ("secrets: {db: {value: a, lables: {}}}", "db.lables: unknown key (did you mean labels?)"),
        (
            f"service: {{{WEB}, env: {{A: a,b}}}}",
            "web.env: the key after A has no value; if it is a part of that value, put the value "
            "in quotes",
        ),
        (
            f"service: {{{WEB}, env: {{A: true}}}}",
            "web.env.A: true is not a string; put it in quotes",
        ),
        (f"service: {{{WEB}, env: [A=a]}}", "web.env: a list is not a mapping"),
        (f"service: {{{WEB}, replicas: many}}", "web.replicas: 'many' is not an integer"),
    ],
)
def test_an_error_names_the_place_and_the_cause(text: str, expected: str) -> None:
    assert errors_of(iter([text]), read_manifest) == {text: expected}
