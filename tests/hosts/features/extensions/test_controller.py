"""Tests the SDK's example controller. tests/hosts/extensions tests its failures."""

from tests.hosts.support import controllers


def test_a_controller_makes_a_service_of_a_resource_and_removes_it(client, tmp_path):
    with (
        controllers.installed(tmp_path) as environment,
        controllers.started(environment, tmp_path / "controller.log"),
    ):
        controllers.put(client, "quick")
        controllers.wait_ready(client, "quick")
        running = client.get_service("site-quick").status.running
        client.delete_custom_resource(controllers.KIND, "quick")
        controllers.wait_gone(client, "quick")

        assert (running, controllers.services(client)) == (1, {})
