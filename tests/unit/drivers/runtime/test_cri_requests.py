"""Tests the parts of CRI requests that can be checked without a container."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.cri_requests import GeneratedFiles, HostFacts, container, sandbox
from warren.drivers.runtime.protocols import StartRequest
from warren.model.errors import DriverError
from warren.model.security import Security
from warren.testing.builders import a_spec, a_task

HOST = HostFacts(cluster_id="c", cgroup_parent="/warren", unified={}, seccomp=True)


def dns_config_of(*, stack: str) -> cri.DNSConfig:
    order = StartRequest(
        task=a_task(spec=a_spec("web", stack=stack)),
        attempt=0,
        node_name="w1",
        log_path=Path("/logs/0.log"),
        dns_servers=("10.88.1.1",),
        dns_domain="warren.internal",
    )
    return sandbox(order, HOST, attempt=0).dns_config


def test_a_task_searches_the_cluster_domain() -> None:
    assert dns_config_of(stack="") == cri.DNSConfig(
        servers=["10.88.1.1"],
        searches=["warren.internal"],
        options=["ndots:1", "timeout:1", "attempts:3"],
    )


def test_a_stack_task_searches_the_stack_domain_first_even_for_dotted_names() -> None:
    assert dns_config_of(stack="shop") == cri.DNSConfig(
        servers=["10.88.1.1"],
        searches=["_shop.warren.internal", "warren.internal"],
        options=["ndots:15", "timeout:1", "attempts:3"],
    )


def apparmor_of(security: Security, *loaded: str) -> cri.SecurityProfile | None:
    task = a_task(spec=a_spec("web", security=security))
    order = StartRequest(task=task, attempt=0, node_name="w1", log_path=Path("/logs/0.log"))
    host = replace(HOST, apparmor_profiles=frozenset(loaded))
    context = container(order, host, GeneratedFiles(etc={})).linux.security_context
    return context.apparmor if context.HasField("apparmor") else None


def a_profile(name: str) -> cri.SecurityProfile:
    return cri.SecurityProfile(profile_type=cri.SecurityProfile.Localhost, localhost_ref=name)


UNCONFINED = cri.SecurityProfile(profile_type=cri.SecurityProfile.Unconfined)


@pytest.mark.parametrize(
    ("security", "expected"),
    [
        (Security(), a_profile("warren-default")),
        (Security(apparmor="default"), a_profile("warren-default")),
        (Security(apparmor="site-web"), a_profile("site-web")),
        (Security(apparmor="unconfined"), UNCONFINED),
        (Security(privileged=True), UNCONFINED),
        (Security(privileged=True, apparmor="site-web"), a_profile("site-web")),
    ],
)
def test_a_task_gets_its_apparmor_profile(
    security: Security, expected: cri.SecurityProfile
) -> None:
    assert apparmor_of(security, "warren-default", "site-web") == expected


def test_the_runtime_chooses_the_apparmor_profile_if_the_default_one_is_not_loaded() -> None:
    assert apparmor_of(Security(), "crun") is None


def test_a_task_does_not_start_without_the_apparmor_profile_that_it_names() -> None:
    with pytest.raises(DriverError, match="the AppArmor profile site-web is not loaded"):
        apparmor_of(Security(apparmor="site-web"), "warren-default")
