"""Tests the precedence of connection settings, and the errors when there are none."""

from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
from warren.client import connection, contexts
from warren.client.connection import Connection, ConnectionOptions, Credentials, resolve
from warren.client.contexts import Context
from warren.model.errors import InvalidInput, NotFound
from warren.pki import certificates

DEMO = Context(
    cluster="demo",
    endpoints=("10.77.0.11:7443", "10.77.0.12"),
    ca_cert="CA\n",
    client_cert="CERT\n",
    client_key="KEY\n",
)
DEMO_CONNECTION = Connection(
    endpoints=("10.77.0.11:7443", "10.77.0.12:7443"),
    credentials=Credentials(ca_cert="CA\n", client_cert="CERT\n", client_key="KEY\n"),
    source="context demo",
    context="demo",
)


@pytest.fixture
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """Returns the paths of the three PEM files by option name."""
    paths = {name: str(tmp_path / name) for name in ("ca_cert", "client_cert", "client_key")}
    for name, path in paths.items():
        Path(path).write_text(name)
    return paths


@pytest.fixture
def environment(files: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    """Sets all environment variables that configure a connection."""
    monkeypatch.setenv("WARREN_ENDPOINTS", "a:1, b")
    monkeypatch.setenv("WARREN_CONTEXT", "other")
    for name, path in files.items():
        monkeypatch.setenv(f"WARREN_{name.upper()}", path)


def test_given_endpoints_come_first(environment: None) -> None:
    contexts.save("demo", DEMO)

    found = resolve(ConnectionOptions(endpoints=["c"], context="demo"))

    assert found == Connection(
        endpoints=("c:7443",),
        credentials=Credentials(
            ca_cert="ca_cert", client_cert="client_cert", client_key="client_key"
        ),
        source="the given endpoints",
    )


def test_a_given_context_comes_second(environment: None) -> None:
    contexts.save("demo", DEMO)

    assert resolve(ConnectionOptions(context="demo")) == DEMO_CONNECTION


@pytest.fixture
def credential(environment: None, files: dict[str, str]) -> Credentials:
    """Sets up the environment of an AWX job that connects to the cluster demo."""
    authority = certificates.create_ca("c1", "demo", datetime.now(UTC))
    Path(files["ca_cert"]).write_text(authority.certificate)
    return Credentials(
        ca_cert=authority.certificate, client_cert="client_cert", client_key="client_key"
    )


@pytest.mark.parametrize("home", ["/nowhere", "/dev/null"])
def test_a_missing_context_falls_back_to_an_environment_for_the_same_cluster(
    credential: Credentials, monkeypatch: pytest.MonkeyPatch, home: str
) -> None:
    monkeypatch.delenv("WARREN_CONFIG_DIR")
    monkeypatch.setenv("HOME", home)

    assert resolve(ConnectionOptions(context="demo")) == Connection(
        endpoints=("a:1", "b:7443"), credentials=credential, source="WARREN_ENDPOINTS"
    )


def test_a_context_named_by_the_environment_has_the_same_fallback(
    credential: Credentials, monkeypatch: pytest.MonkeyPatch
) -> None:
    contexts.save("ops", replace(DEMO, ca_cert=credential.ca_cert))
    monkeypatch.delenv("WARREN_ENDPOINTS")
    monkeypatch.setenv("WARREN_CONTEXT", "ops")

    assert resolve(ConnectionOptions(context="demo")).source == "context ops"


def test_an_environment_for_another_cluster_is_not_used(credential: Credentials) -> None:
    with pytest.raises(NotFound, match=r"^context prod not found in "):
        resolve(ConnectionOptions(context="prod"))


@pytest.mark.parametrize("endpoints", ["unix:///run/warren/warren.sock", "", "a:0"])
def test_an_environment_for_an_unknown_cluster_is_not_used(
    environment: None, monkeypatch: pytest.MonkeyPatch, endpoints: str
) -> None:
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoints)

    with pytest.raises(NotFound, match=r"^context demo not found in "):
        resolve(ConnectionOptions(context="demo"))


def test_endpoints_from_the_environment_come_third(environment: None) -> None:
    assert resolve(ConnectionOptions()).endpoints == ("a:1", "b:7443")


def test_the_context_from_the_environment_comes_fourth(monkeypatch: pytest.MonkeyPatch) -> None:
    contexts.save("demo", DEMO)
    contexts.save("other", DEMO)
    contexts.use("other")
    monkeypatch.setenv("WARREN_CONTEXT", "demo")

    assert resolve(ConnectionOptions()) == DEMO_CONNECTION


def test_the_current_context_comes_fifth() -> None:
    contexts.save("demo", DEMO)
    contexts.use("demo")

    assert resolve(ConnectionOptions()) == DEMO_CONNECTION


def test_the_local_manager_socket_comes_last(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    socket = tmp_path / "warren.sock"
    socket.touch()
    monkeypatch.setattr(connection, "SOCKET", socket)

    assert resolve(ConnectionOptions()) == Connection(
        endpoints=(f"unix://{socket}",), credentials=None, source=str(socket)
    )


def test_without_any_setting_the_error_lists_the_options(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(connection, "SOCKET", tmp_path / "away.sock")

    with pytest.raises(
        InvalidInput, match=r"^no cluster is configured: specify endpoints or a context"
    ):
        resolve(ConnectionOptions())


def test_endpoints_need_certificates() -> None:
    with pytest.raises(InvalidInput, match=r"^ca_cert: is required with endpoints"):
        resolve(ConnectionOptions(endpoints=["a"]))


def test_a_file_that_cannot_be_read_is_named(files: dict[str, str]) -> None:
    wanted = ConnectionOptions(endpoints=["a"], **{**files, "client_key": "/nowhere/key.pem"})

    with pytest.raises(
        InvalidInput, match=r"^client_key: cannot read /nowhere/key.pem: No such file or directory$"
    ):
        resolve(wanted)


@pytest.mark.parametrize("text", ["a b", "a:0", "a:65536", "a:b", "", "https://a"])
def test_an_invalid_endpoint_is_rejected(text: str) -> None:
    with pytest.raises(InvalidInput, match="is not an endpoint"):
        connection.normalise_endpoint(text)


def test_an_ipv6_endpoint_is_in_brackets() -> None:
    assert connection.normalise_endpoint("[fd00::1]") == "[fd00::1]:7443"


def test_a_context_is_saved_privately_and_loaded_again(config_dir: Path) -> None:
    contexts.save("demo", DEMO)

    assert contexts.load("demo") == DEMO
    assert contexts.path_of("demo").stat().st_mode & 0o777 == 0o600
    assert [path.name for path in (config_dir / "contexts").iterdir()] == ["demo.yml"]


def test_an_unknown_context_lists_the_available_ones(config_dir: Path) -> None:
    contexts.save("demo", DEMO)

    with pytest.raises(NotFound) as missing:
        contexts.load("dmeo")

    assert str(missing.value) == f"context dmeo not found in {config_dir} (available: demo)"


def test_a_removed_context_is_no_longer_in_use() -> None:
    contexts.save("demo", DEMO)
    contexts.use("demo")

    assert contexts.remove("demo")
    assert (contexts.names(), contexts.current(), contexts.remove("demo")) == ((), "", False)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("a", "is not a context file"),
        ("cluster: demo\nendpoints: a:1\nca_cert: x\n", "endpoints must be a list of host:port"),
        ("cluster: demo\nendpoints: [a]\n", "ca_cert is missing"),
    ],
)
def test_a_broken_context_file_is_named(text: str, reason: str) -> None:
    path = contexts.path_of("demo")
    path.parent.mkdir(parents=True)
    path.write_text(text)

    with pytest.raises(InvalidInput) as broken:
        contexts.load("demo")

    assert str(broken.value).startswith(f"{path}: {reason}")


def test_a_user_without_a_home_is_told_what_to_set(monkeypatch: pytest.MonkeyPatch) -> None:
    def no_home(_: type[Path]) -> Path:
        raise RuntimeError("Could not determine home directory.")

    monkeypatch.delenv("WARREN_CONFIG_DIR")
    monkeypatch.setattr(Path, "home", classmethod(no_home))

    assert contexts.current() == ""
    with pytest.raises(InvalidInput, match=r"no home directory: set WARREN_CONFIG_DIR$"):
        contexts.load("demo")


def test_a_context_name_cannot_be_a_path() -> None:
    with pytest.raises(InvalidInput, match="is not a valid context name"):
        contexts.path_of("../demo")
