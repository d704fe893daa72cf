"""Tests certificates, credentials and the ownership of prefixes against a real etcd."""

import re

import pytest
from warren.model.errors import FailedPrecondition
from warren.store.etcd import seeding

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.log_engines import EtcdEngines
from tests.contract.support.log_members import TIMEOUT, wait_for, wait_lead, wait_status
from tests.contract.support.raft_members import RecordingStateMachine


@pytest.fixture(scope="module")
def stranger(tmp_path_factory):
    """Provides the certificates of another etcd, which is not running."""
    return EtcdCluster(tmp_path_factory.mktemp("stranger"), 1)


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """Provides an etcd in which only the user `manager` may access /warren/."""
    with EtcdCluster(tmp_path_factory.mktemp("guarded"), 1, ["--bcrypt-cost=4"]) as made:
        for command in (
            "user add root:unused",
            "user add manager:sesame",
            "role add managers",
            "role grant-permission managers --prefix readwrite /warren/",
            "user grant-role manager managers",
            "auth enable",
        ):
            made.etcdctl(*command.split())
        yield made


def refusal(etcd, tmp_path, prefix="/warren/new", **settings):
    with pytest.raises(FailedPrecondition) as caught:
        seeding.check(etcd.write_settings(tmp_path / "other.toml", prefix, **settings))
    return str(caught.value)


@pytest.mark.parametrize(
    ("replaced", "reason"),
    [
        (["ca_file"], r"its certificate is not trusted \(unable to get local issuer certificate\)"),
        (["cert_file", "key_file"], r"it rejects the client certificate \S+warren.crt"),
    ],
)
def test_a_wrong_certificate_is_named(etcd, stranger, tmp_path, replaced, reason):
    found = refusal(etcd, tmp_path, **{name: getattr(stranger, name) for name in replaced})

    assert re.fullmatch(f"cannot use etcd at {', '.join(etcd.endpoints)}: {reason}", found)


def test_the_key_of_another_certificate_is_named(etcd, stranger, tmp_path):
    found = refusal(etcd, tmp_path, key_file=stranger.key_file)

    assert found == f"{stranger.key_file} is not the unencrypted PEM key of {etcd.cert_file}"


def test_a_missing_client_certificate_is_named(etcd, tmp_path):
    found = refusal(etcd, tmp_path, cert_file=None, key_file=None)

    assert found.endswith("it requires a client certificate")


async def test_a_member_uses_corrected_settings_without_a_restart(etcd, stranger, tmp_path):
    async with EtcdEngines(tmp_path, etcd) as engines:
        etcd.write_settings(engines.settings, "/ignored", ca_file=stranger.ca_file)
        log = engines.make()
        await log.start(RecordingStateMachine())
        await wait_status(lambda: "certificate is not trusted" in log.status().trouble, log)

        etcd.write_settings(engines.settings, "/ignored")
        await wait_lead(log)
        engines.settings.write_text("endpoints = 3")
        await wait_for(log._member.warnings)

        assert await log.propose(b"one", TIMEOUT) == b"1:one"
        assert (await log.metrics()).warnings == (
            f"the previous etcd settings remain in use: {engines.settings}: endpoints must be a "
            "list of URLs",
        )


async def test_a_member_logs_in_again_when_its_token_is_gone(guarded, tmp_path):
    async with EtcdEngines(tmp_path, guarded, username="manager", password="sesame") as engines:
        log = engines.make()
        await log.start(RecordingStateMachine())
        await wait_lead(log)

        guarded.etcdctl("user", "passwd", "manager", "--interactive=false", stdin=b"sesame\n")

        assert await log.propose(b"one", TIMEOUT) == b"1:one"


@pytest.mark.parametrize(
    ("prefix", "password", "reason"),
    [("/warren/a", "wrong", "invalid user ID or password"), ("/b", "sesame", "permission denied")],
)
def test_denied_access_is_named(guarded, tmp_path, prefix, password, reason):
    found = refusal(guarded, tmp_path, prefix, username="manager", password=password)

    assert found.endswith(f"{reason}); check the user and its role")


async def test_the_prefix_of_another_cluster_is_refused(etcd, tmp_path):
    async with EtcdEngines(tmp_path, etcd) as engines:
        log, prefix = engines.make(), engines.location.prefix
        await log.start(RecordingStateMachine())
        await wait_lead(log)

    assert refusal(etcd, tmp_path, prefix).startswith(
        f"etcd prefix {prefix} is not empty: it holds another cluster (lab, ID cluster1); "
    )


def test_a_check_writes_nothing_and_ignores_a_similar_prefix(etcd, tmp_path):
    etcd.etcdctl("put", "/shop2/cart", "3")

    _, prefix = seeding.check(etcd.write_settings(tmp_path / "etcd.toml", "/shop/"))

    assert (prefix, etcd.keys("/shop")) == ("/shop", ["/shop2/cart"])
    assert "it holds 1 unknown key;" in refusal(etcd, tmp_path, "/shop2")
