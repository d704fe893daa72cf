"""Tests that an invalid Compose file gives a one-line error with the file, line, key and fix."""

import time
from pathlib import Path

import pytest
from warren.compose import reading
from warren.model.errors import InvalidInput

WEB = "services:\n  web:\n    image: nginx\n"


def load_error(directory: Path, text: str | bytes, **others: str) -> str:
    """Loads the files and returns the error message."""
    (directory / "compose.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())
    for name, other in others.items():
        (directory / f"{name}.yaml").write_text(other)
    with pytest.raises(InvalidInput) as refused:
        reading.load(directory=directory, environment={"TAG": "1"})
    return str(refused.value)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("services:\n\tweb: {}\n", "2: this line is indented with a tab; use spaces"),
        (WEB + "    image: x\n", "4: services.web.image is already defined on line 3"),
        (
            WEB + "     ports: []\n",
            "4: unexpected `:`; check the indentation, or put the value in quotes",
        ),
        ("services:\n  web:\n    image: 'x\n", "3: the quote that starts here is not closed"),
        (
            "services:\n  web:\n    image: @x\n",
            "3: a value cannot start with @; put it in quotes",
        ),
        (
            "services:\n  web:\n    image: *x\n",
            "3: undefined alias; define the anchor earlier with `&NAME`",
        ),
        (
            "services:\n  web: {image: x\n  db: {}\n",
            "2: the { that starts here is missing a comma or }",
        ),
        (WEB + "    command\n    ports: []\n", "4: a `:` is missing after this key"),
        (WEB + "   ports: []\n", "4: the indentation does not match the lines above"),
        (
            "```yaml\nservices:\n  web:\n    image: nginx\n",
            "1: this line is a Markdown code fence; remove it",
        ),
        (
            "services:\n  web:\n\u00a0   image: x\n",
            "3: contains a no-break space, as often copied from web pages; replace it with a space",
        ),
        ("services: &a\n  web: *a\n", "1: services.web: an anchor contains itself"),
        ("# nothing\n", " has no services"),
        ("services: {}\n", " has no services"),
        ("- x\n", "1: is not a Compose file: it has no `services:`"),
        ("servces: {}\n", "1: servces: is not a Compose key; did you mean `services`?"),
        (
            WEB + "    port: []\n",
            "4: services.web.port: is not a Compose key; did you mean `ports`?",
        ),
        (
            WEB + "    user: 1000\n",
            "4: services.web.user: must be a string, not `1000`: put it in quotes",
        ),
        (
            "services:\n  web: {}\n",
            "2: services.web: has no `image`: add it, or list the file that defines it first",
        ),
        (WEB + "    ports: 80\n", "4: services.web.ports: must be a list, not `80`"),
        (WEB + "    ports:\n", "4: services.web.ports: must be a list, not empty"),
        (WEB + "    1: x\n", "4: services.web.1: a key must be a string: put it in quotes"),
    ],
)
def test_names_the_line_and_the_key(tmp_path: Path, text: str, message: str) -> None:
    assert load_error(tmp_path, text) == f"compose.yaml:{message}"


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("image: ${IMAGE:?is needed}", "image: IMAGE has no value: is needed"),
        (
            "image: ${IMAGE",
            "image: `${` has no closing brace; use $$ for a literal dollar sign",
        ),
        ("ports: [a]", "ports[0]: `a`: a is not a port: use HOST_PORT:CONTAINER_PORT"),
        (
            "ports: ['$PORT']",
            "ports[0]: is empty: use HOST_PORT:CONTAINER_PORT; PORT has no value",
        ),
        (
            "ports: ['80:80/http']",
            "ports[0]: `80:80/http`: the protocol is not one of tcp, udp, sctp",
        ),
        (
            "volumes: ['aa:/b:ro:no']",
            "volumes[0]: `aa:/b:ro:no` has too many colons: use SOURCE:TARGET:OPTIONS",
        ),
        (
            "volumes: ['data:/data']",
            "volumes: `data` is not declared: add it to the top-level `volumes:`",
        ),
        ("volumes: ['/a:/x']\n    tmpfs: /x", "volumes[0]: /x is already the target of tmpfs[0]"),
        (
            "networks: [front]",
            "networks: `front` is not declared: add it to the top-level `networks:`",
        ),
        ("mem_limit: much", "mem_limit: `much` is not a size: use a value such as 512m or 2g"),
        (
            "stop_grace_period: '30'",
            "stop_grace_period: `30` is not a duration: include a unit, as in 30s or 1m30s",
        ),
        ("privileged: maybe", "privileged: `maybe` is neither true nor false"),
        ("scale: some", "scale: `some` is not an integer"),
        ("command: echo 'x", "command: the command has an unmatched ': write it as a list"),
        (
            "pull_policy: often",
            "pull_policy: `often` is not one of always, missing, never, daily, weekly, every_12h",
        ),
        ("depends_on: [db]", "depends_on: service `db` is not defined"),
        ("depends_on: [web]", "depends_on: dependency cycle: web depends on web"),
        ("env_file: some.env", "env_file[0]: file some.env does not exist"),
        ("extends: db", "extends: service `db` is not defined"),
        ("extends: {file: x.yaml, service: a}", "extends: file x.yaml does not exist"),
        (
            "extends: {file: 'https://x/y', service: a}",
            "extends: `https://x/y` is a remote URL: download the file and use its path",
        ),
        (
            "healthcheck: {test: [curl]}",
            'healthcheck.test: a list must begin with "CMD", "CMD-SHELL" or "NONE"',
        ),
        (
            "cpus: 1\n    deploy: {resources: {limits: {cpus: '2'}}}",
            "cpus: conflicts with `deploy.resources.limits.cpus`: keep only one of them",
        ),
    ],
)
def test_names_what_is_wrong_with_a_service(tmp_path: Path, keys: str, message: str) -> None:
    image = "" if keys.startswith("image") else "    image: nginx\n"

    refused = load_error(tmp_path, f"services:\n  web:\n    {keys}\n{image}")

    assert refused == f"compose.yaml:3: services.web.{message}"


def test_an_extends_cycle_is_rejected(tmp_path: Path) -> None:
    text = "services:\n  web:\n    extends: {file: other.yaml, service: a}\n"
    other = "services:\n  a: {extends: b}\n  b: {extends: {file: compose.yaml, service: web}}\n"

    message = load_error(tmp_path, text, other=other)

    assert message == (
        "compose.yaml:3: services.web.extends: forms a cycle: web extends a extends b extends web"
    )


def test_an_include_cycle_is_rejected(tmp_path: Path) -> None:
    message = load_error(tmp_path, "include: [other.yaml]\n", other="include: [compose.yaml]\n")

    assert message == (
        "other.yaml:1: include[0]: forms a cycle: compose.yaml includes other.yaml includes "
        "compose.yaml"
    )


def test_a_disabled_dependency_is_rejected(tmp_path: Path) -> None:
    text = WEB + "    depends_on: [db]\n  db: {image: postgres, profiles: [data]}\n"

    message = load_error(tmp_path, text)

    assert message == (
        "compose.yaml:4: services.web.depends_on: `db` is disabled, because it needs the profile "
        "data: activate that profile"
    )


def test_a_file_in_another_encoding_is_rejected(tmp_path: Path) -> None:
    message = load_error(tmp_path, "# Größe\nservices: {}\n".encode("latin-1"))

    assert message == (
        "compose.yaml: is not UTF-8 text: line 1 has byte 0xF6, which is ö in Windows-1252; save "
        "the file as UTF-8"
    )


@pytest.mark.parametrize("step", ["[{}]", "{{{}}}"])
def test_excessive_anchor_expansion_is_rejected_quickly(tmp_path: Path, step: str) -> None:
    lines = ["x-0: &a0 {k: v}"]
    for number in range(1, 21):
        last = f"*a{number - 1}"
        entries = f"{last}, {last}" if step == "[{}]" else f"<<: {last}, a: {last}, b: {last}"
        lines.append(f"x-{number}: &a{number} {step.format(entries)}")
    started = time.process_time()

    message = load_error(tmp_path, "\n".join([*lines, WEB]))

    assert message.endswith("has more than 100,000 values after expanding anchors")
    assert time.process_time() - started < 30  # A full expansion would take minutes.


def test_deep_nesting_is_rejected(tmp_path: Path) -> None:
    lists = load_error(tmp_path, WEB + f"    command: {'[' * 900}{']' * 900}\n")
    variables = load_error(tmp_path, WEB + f"    command: {'${A:-' * 5000}{'}' * 5000}\n")

    assert [lists, variables] == [
        "compose.yaml:4: is nested too deeply",
        "compose.yaml:4: services.web.command: the braces are nested too deeply",
    ]
