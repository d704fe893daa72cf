"""Every fake in `warren.testing` runs through the same contract test as the real part."""

import ast
from pathlib import Path

import pytest
import warren.testing

TESTS = Path(__file__).parents[1]
CONTRACTS = {
    "FakeAcmeClient": ("contract/drivers/acme/test_acme.py", "authority"),
    "FakeBalancer": ("contract/drivers/network/test_balancer.py", "balanced"),
    "FakeBorder": ("contract/drivers/network/test_border.py", "border"),
    "FakeCommands": ("contract/drivers/runtime/test_commands.py", "commands"),
    "FakeContent": ("contract/drivers/runtime/test_content.py", "host"),
    "FakeGuard": ("contract/drivers/network/test_guard.py", "host"),
    "FakeImages": ("contract/drivers/runtime/test_images.py", "host"),
    "FakeIngress": ("contract/drivers/edge/test_edge.py", "either"),
    "FakeLog": ("contract/store/test_log.py", "make"),
    "FakeMesh": ("contract/drivers/network/test_mesh.py", "mesh"),
    "FakeMounts": ("contract/drivers/test_host_mounts.py", "mounts"),
    "FakePeers": ("contract/drivers/network/test_image_peers.py", "nodes"),
    "FakeProber": ("contract/drivers/test_probes.py", "stage"),
    "FakeProxies": ("contract/drivers/proxy/test_proxy_driver.py", "proxies"),
    "FakeReserve": ("contract/drivers/runtime/test_reserve.py", "either"),
    "FakeResolver": ("contract/drivers/network/test_resolver.py", "resolver"),
    "FakeRuntime": ("contract/drivers/runtime/test_runtime.py", "runtime"),
    "FakeSender": ("contract/drivers/test_notification_delivery.py", "sender"),
    "FakeTaskFiles": ("contract/drivers/test_task_files.py", "open_files"),
    "FakeTaskNetwork": ("contract/drivers/runtime/test_task_network.py", "configured"),
    "FakeVolumes": ("contract/drivers/test_volumes.py", "subject"),
    "FakeWebhookSender": ("contract/drivers/test_webhook_sender.py", "stage"),
}
"""The test file of each fake, and the fixture that yields the fake and the real part in turn."""
NO_CONTRACT_OF_THEIR_OWN = {
    "FakeCommand",  # FakeCommands returns it, and its contract covers it.
    "ManualClock",  # It only holds a time.
    "Subject",  # It describes the driver that the volume contract tests.
}

Function = ast.FunctionDef | ast.AsyncFunctionDef


def functions_of(path: Path) -> dict[str, Function]:
    body = ast.parse(path.read_text()).body
    return {node.name: node for node in body if isinstance(node, Function)}


def arguments_of(function: Function) -> list[str]:
    return [argument.arg for argument in function.args.args]


def parameters_of(fixture: Function, functions: dict[str, Function]) -> set[str]:
    """Returns the `params` of the fixture and of the fixtures that it requests."""
    calls = (node for node in fixture.decorator_list if isinstance(node, ast.Call))
    lists = (keyword for call in calls for keyword in call.keywords if keyword.arg == "params")
    own = {value for keyword in lists for value in ast.literal_eval(keyword.value)}
    taken = (functions[name] for name in arguments_of(fixture) if name in functions)
    return own.union(*(parameters_of(each, functions) for each in taken if each is not fixture))


def test_every_shipped_fake_has_a_contract_test() -> None:
    """A fake is any public class that has methods."""
    shipped = {
        node.name
        for path in Path(warren.testing.__file__).parent.rglob("*.py")
        for node in ast.parse(path.read_text()).body
        if isinstance(node, ast.ClassDef)
        and not node.name.startswith("_")
        and any(isinstance(each, Function) for each in node.body)
    }

    assert shipped == CONTRACTS.keys() | NO_CONTRACT_OF_THEIR_OWN


@pytest.mark.parametrize("fake", CONTRACTS)
def test_the_contract_test_runs_the_fake_and_a_real_part(fake: str) -> None:
    file, name = CONTRACTS[fake]
    functions = functions_of(TESTS / "contract/conftest.py") | functions_of(TESTS / file)
    tests = (function for key, function in functions.items() if key.startswith("test_"))

    assert f"{fake}(" in ast.unparse(functions[name])
    assert parameters_of(functions[name], functions) > {"fake"}
    assert any(name in arguments_of(test) for test in tests)
