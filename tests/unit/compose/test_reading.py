"""Tests loading Compose files into projects."""

import io
import time
from pathlib import Path

import pytest
from warren.compose import reading
from warren.compose.project import Project, SourceLocation
from warren.model.errors import InvalidInput


def test_reads_the_file_of_a_directory(tmp_path: Path) -> None:
    directory = tmp_path / "shop"
    directory.mkdir()
    (directory / "compose.yaml").write_text(
        "services:\n  web:\n    image: nginx:${TAG:-1.27}\n    ports: ['8080:80']\n"
    )

    project = reading.load(directory=directory, environment={"TAG": "1.28"})

    port = {"mode": "ingress", "target": 80, "published": "8080", "protocol": "tcp"}
    assert project == Project(
        name="shop",
        directory=str(directory),
        services={
            "web": {
                "image": "nginx:1.28",
                "command": None,
                "entrypoint": None,
                "networks": {"default": None},
                "ports": [port],
            }
        },
        networks={"default": {"name": "shop_default", "ipam": {}}},
        locations={
            "services": SourceLocation(file="compose.yaml", line=1),
            "services.web": SourceLocation(file="compose.yaml", line=2),
            "services.web.image": SourceLocation(file="compose.yaml", line=3),
            "services.web.ports": SourceLocation(file="compose.yaml", line=4),
        },
    )


WEB = "services:\n  web:\n    image: nginx\n"


def test_finds_the_file_in_a_directory_above(tmp_path: Path) -> None:
    (tmp_path / "docker-compose.yml").write_text(WEB)
    (tmp_path / "docker-compose.override.yml").write_text("services: {web: {image: other}}\n")
    below = tmp_path / "src/deep"
    below.mkdir(parents=True)

    project = reading.load(directory=below)

    assert project.directory == str(tmp_path)
    assert project.services["web"]["image"] == "other"


def test_takes_the_files_that_the_environment_names(tmp_path: Path) -> None:
    (tmp_path / "one.yaml").write_text(WEB)
    (tmp_path / "two.yaml").write_text("services: {web: {image: other}}\n")

    project = reading.load(directory=tmp_path, environment={"COMPOSE_FILE": "one.yaml:two.yaml"})

    assert project.services["web"]["image"] == "other"


def test_the_name_is_that_of_the_option_environment_file_or_directory(tmp_path: Path) -> None:
    directory = tmp_path / "My Shop"
    directory.mkdir()
    plain, named = directory / "plain.yaml", directory / "named.yaml"
    plain.write_text(WEB)
    named.write_text(f"name: in-${{KIND:-file}}\n{WEB}")
    environment = {"COMPOSE_PROJECT_NAME": "in-environment"}

    names = [
        reading.load([named], project_name="option", environment=environment).name,
        reading.load([named], environment=environment).name,
        reading.load([named]).name,
        reading.load([plain]).name,
    ]

    assert names == ["option", "in-environment", "in-file", "myshop"]


def test_rejects_an_invalid_project_name(tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text(WEB)

    with pytest.raises(InvalidInput, match=r"`My Shop` is not a valid project name.*myshop"):
        reading.load(directory=tmp_path, project_name="My Shop")


def test_the_environment_overrides_env_files(tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text("services: {web: {image: '$A-$B-$C'}}\n")
    (tmp_path / ".env").write_text("A=.env\nB=.env\nC=.env\n")
    (tmp_path / "one.env").write_text("A=one\nB=one\nC=one\n")
    (tmp_path / "two.env").write_text("B=two\n")
    environment = {"A": "environment"}

    by_default = reading.load(directory=tmp_path, environment=environment)
    chosen = reading.load(
        directory=tmp_path, environment=environment, env_files=["one.env", "two.env"]
    )

    named = {**environment, "COMPOSE_ENV_FILES": "one.env,two.env"}
    by_variable = reading.load(directory=tmp_path, environment=named)

    assert by_default.services["web"]["image"] == "environment-.env-.env"
    assert chosen.services["web"]["image"] == "environment-two-one"
    assert by_variable.services == chosen.services


def test_warns_about_values_that_may_be_misread(tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text(
        WEB
        + "    command: start $MISSING > log\n"
        + "    environment:\n      VERSION: 1.10\n      MODE: 0755\n      PORT: 80\n"
        + "      DAY: 2024-01-02\n      AGAIN: $MISSING\n"
        + "    labels: {when: 2024-01-02}\n"
    )

    project = reading.load(directory=tmp_path)

    notes = [(each.path, each.text, each.location and each.location.line) for each in project.notes]
    assert notes == [
        (
            "services.web.command",
            "the variable MISSING is not set: using an empty string",
            4,
        ),
        (
            "services.web.command",
            "Compose drops everything after an unquoted ; & | < or >: use a list",
            4,
        ),
        (
            "services.web.environment.VERSION",
            "is read as a number: put it in quotes to keep it unchanged",
            6,
        ),
        (
            "services.web.environment.MODE",
            "is read as a number: put it in quotes to keep it unchanged",
            7,
        ),
        (
            "services.web.environment.DAY",
            "is read as a date: put it in quotes to keep it unchanged",
            9,
        ),
        (
            "services.web.labels.when",
            "is read as a date: put it in quotes to keep it unchanged",
            11,
        ),
    ]


def test_locations_point_to_the_defining_file(tmp_path: Path) -> None:
    (tmp_path / "base.yaml").write_text(
        "services:\n  base:\n    image: nginx\n    restart: always\n"
    )
    (tmp_path / "db.yaml").write_text("services:\n  db:\n    image: postgres\n")
    (tmp_path / "compose.yaml").write_text(
        "include: [db.yaml]\nservices:\n  web:\n    extends: {file: base.yaml, service: base}\n"
        "    image: mine\n    ports: ['80:80']\n"
    )
    (tmp_path / "more.yaml").write_text("services: {web: {\n  ports: ['81:81'],\n  user: me}}\n")

    project = reading.load(["compose.yaml", "more.yaml"], directory=tmp_path)

    locations = {path: str(location) for path, location in project.locations.items()}
    assert locations == {
        "services": "more.yaml:1",
        "services.db": "db.yaml:2",
        "services.db.image": "db.yaml:3",
        "services.web": "more.yaml:1",
        "services.web.image": "compose.yaml:5",
        "services.web.ports": "more.yaml:2",
        "services.web.restart": "base.yaml:4",
        "services.web.user": "more.yaml:3",
    }


def test_a_config_or_secret_of_a_variable_has_its_value(tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text(
        WEB + "    secrets: [key]\n    configs: [conf]\n"
        "secrets: {key: {environment: KEY}}\nconfigs: {conf: {environment: MISSING}}\n"
    )

    project = reading.load(directory=tmp_path, project_name="x", environment={"KEY": "value"})

    assert project.secrets == {"key": {"name": "x_key", "environment": "KEY", "content": "value"}}
    assert project.configs == {"conf": {"name": "x_conf", "environment": "MISSING"}}
    note = "the variable MISSING is not set, so there is no content"
    assert [(each.path, each.text) for each in project.notes] == [("configs.conf", note)]


def test_raw_env_files_are_read_verbatim(tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text(
        WEB + "    env_file: [{path: raw.env, format: raw}]\n    environment: {A: own}\n"
    )
    (tmp_path / "raw.env").write_text("# comment\nA=file\nB='$A' # c\n  C=\nKNOWN\nUNKNOWN\n")

    project = reading.load(directory=tmp_path, environment={"KNOWN": "yes"})

    expected = {"A": "own", "B": "'$A' # c", "C": "", "KNOWN": "yes"}
    assert project.services["web"]["environment"] == expected


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_reads_files_as_editors_save_them(tmp_path: Path, encoding: str) -> None:
    text = "services:\r\n  web:\r\n    image: nginx\r\n    labels: {size: Größe}\r\n"
    (tmp_path / "compose.yaml").write_bytes(text.encode(encoding))

    project = reading.load(directory=tmp_path)

    assert project.services["web"]["labels"] == {"size": "Größe"}


def test_reads_standard_input(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(WEB.encode())))

    project = reading.load(["-"], directory=tmp_path, project_name="x")

    assert project.directory == str(tmp_path)
    assert project.locations["services.web"] == SourceLocation(file="-", line=2)


def test_a_long_file_is_read_quickly(tmp_path: Path) -> None:
    service = "  web{}:\n    image: nginx\n    environment:\n" + "      KEY{}: value\n" * 47
    text = "services:\n" + "".join(service.format(number, *range(47)) for number in range(200))
    (tmp_path / "compose.yaml").write_text(text)
    started = time.process_time()

    project = reading.load(directory=tmp_path)

    assert len(project.services) == 200
    assert text.count("\n") > 10_000
    assert time.process_time() - started < 2
