"""Tests how an agent takes over HAProxy files from the `ingress` role or an earlier release."""

import shutil
from collections.abc import AsyncIterator

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template
from ansible_collections.warren.core.plugins.module_utils.host import runtimes
from warren.drivers.edge.master import HAProxyProcesses
from warren.worker.network import edge_secrets

from tests.contract import ROOT
from tests.contract.support import edge_certificates, edge_network, namespaces
from tests.contract.support.edge_network import FIRST, Edge, Process, a_route, a_service, ask
from tests.unit.worker.worker_kit import stored_assignment

TEMPLATE = ROOT / "roles/ingress/templates/haproxy.cfg.j2"


@pytest.fixture(autouse=True)
async def task(private_network: None) -> AsyncIterator[None]:
    async with edge_network.tasks(FIRST):
        yield


def begin(process: Process) -> None:
    """Writes the initial files as the role does on a new host."""
    text = trust_as_template(TEMPLATE.read_text().replace("/run/warren-edge", str(process.run_dir)))
    first = process.directory / "set-0"
    first.mkdir(parents=True)
    variables = {"ansible_managed": "Ansible", "__ingress_runtime": runtimes.TABLE["system"]}
    configuration = Templar(DataLoader(), variables=variables).template(text)
    (first / "haproxy.cfg").write_text(configuration)
    (process.directory / "current").symlink_to("set-0")


async def test_haproxy_reports_no_route_until_an_agent_configures_one(process: Process) -> None:
    begin(process)
    await process.restart()
    await HAProxyProcesses(process.run_dir).wait_ready()
    before = await ask()

    await Edge(process.driver()).serve(a_route(), a_service(FIRST))

    assert before.status == 404
    assert (await ask()).task == FIRST
    assert process.starts == 1


@pytest.mark.parametrize("runs", [True, False])
async def test_a_node_that_left_the_ingress_may_return_to_the_same_agent(
    process: Process, *, runs: bool
) -> None:
    edge = Edge(process.driver())
    await edge.serve(a_route(), a_service(FIRST))
    await process.stop()
    shutil.rmtree(process.directory)

    begin(process)
    if runs:
        await process.restart()
        await HAProxyProcesses(process.run_dir).wait_ready()
    await edge.serve(a_route(), a_service(FIRST))

    assert (await ask()).task == FIRST


async def test_the_files_of_release_4087e76_are_still_served_without_managers(process, tmp_path):
    namespaces.run(f"tar -xzf {ROOT}/tests/released/4087e76/m1-var-lib-warren.tar.gz -C {tmp_path}")
    (tmp_path / "warren/edge").rename(process.directory)
    configuration = process.directory / "current/haproxy.cfg"
    text = configuration.read_text().replace("/run/warren-edge", str(process.run_dir))
    configuration.write_text(text.replace("fd-hard-limit 200000", "fd-hard-limit 15000"))
    assignment = stored_assignment(tmp_path / "warren/worker/assignment.db")
    await process.restart()
    await HAProxyProcesses(process.run_dir).wait_ready()
    edge = Edge(process.driver())
    edge.served = await edge.ingress.kept()
    secrets = edge_secrets.SecretParser(lambda *_: None).read(assignment.edge, edge.served)

    async with edge_network.tasks("10.88.0.17", "10.92.6.210"):
        problems = await edge.serve(assignment.edge, *assignment.services.values(), secrets=secrets)
        admin = {
            "tls": edge_certificates.client(),
            "source": edge_network.with_address("10.82.0.9"),
        }
        vera = {"Authorization": "Basic dmVyYTptYWRlLXVw"}
        answers = [
            await ask("own.keep.example", "/admin/a", headers=h, **admin) for h in ({}, vera)
        ]

    assert (problems, process.starts) == ({}, 1)
    assert (answers[0].status, answers[1].heard["path"]) == (401, "/a")
