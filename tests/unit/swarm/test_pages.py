"""Tests the generated migration pages, inventories and commands."""

import shlex
from pathlib import Path

import yaml
from warren.cli.main import build_parser
from warren.client import declaration_files
from warren.model import declarations
from warren.swarm import clusters, importer, markdown, plan_text, secrets_template, volume_text

from tests.unit.swarm import answers
from tests.unit.swarm.pages import blocks, section


def page_of(swarm: dict[str, object], name: str = plan_text.NAME) -> str:
    return importer.convert_swarm(clusters.parse(swarm), "/out").files[name].decode()


def test_a_step_empties_a_host_and_moves_what_depends_on_it() -> None:
    step = section(page_of(answers.swarm()), "Step 2")

    manager, ansible = "ssh root@10.0.0.11", '(cd "$checkout" && ansible-playbook -i "$inventory"'
    running = '--format "{{.Name}} {{.Node}} {{.CurrentState}}" | grep -E " (Starting|Running) "'
    assert blocks(step) == [
        f"{manager} 'docker service scale --detach shop_db=0 shop_web=0'\n"
        f"{manager} 'while docker service ps shop_db shop_web {running}; do sleep 2; done'\n",
        f"{manager} 'docker node update --availability drain w1'\n"
        f"{manager} 'while docker node ps w1 {running}; do sleep 2; done'\n"
        "ssh root@10.0.0.21 'systemctl disable --now docker.socket docker.service'\n"
        "ssh root@10.0.0.21 'iptables -P FORWARD ACCEPT'\n",
        f"{ansible} site.yml)\nwarren node ls\n",
        "mv -i shop/undecided/other-services.yml shop/\n",
        "warren apply -f shop --owner shop\nwarren stack ps shop\nnc -vz 10.0.0.22 80\n",
        "warren stack rm shop\n"
        f"{ansible} remove-node.yml --limit w1 "
        "-e warren_reset_confirm=yes -e remove_keep_volumes=yes)\n"
        "ssh root@10.0.0.21 'systemctl enable --now docker.service'\n"
        f"{manager} 'docker node update --availability active w1'\n"
        f"{manager} 'docker service scale --detach shop_db=1 shop_web=2'\n",
    ]


def test_all_writers_of_a_volume_are_stopped_before_it_is_copied() -> None:
    swarm = answers.swarm()
    volume = swarm["services"][1]["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"]
    swarm["services"].append(answers.service("report", "", {"Image": "r:1", "Mounts": volume}))

    step = section(page_of(swarm), "Step 2")

    assert (
        "docker service scale --detach registry=0 report=0 shop_db=0 shop_web=0'\n"
        in blocks(step)[0]
    )


def test_clients_are_redirected_before_a_host_moves() -> None:
    first = section(page_of(answers.swarm()), "Step 1")

    led = (
        "Redirect clients that reach 80/tcp through this host to another Swarm host:\n"
        "10.0.0.21, 10.0.0.11.\n"
    )
    assert first.index(led) < first.index("docker node update")


def test_the_inventory_grows_with_each_host() -> None:
    added = [yaml.safe_load(each) for each in blocks(page_of(answers.swarm()), "yaml")]

    assert added == [
        {
            "warren_managers": {"hosts": {"w2": None}},
            "warren_workers": {"hosts": {"w2": {"ansible_host": "10.0.0.22"}}},
            "all": {"vars": {"warren_bind_paths": ["/var/log"]}},
        },
        {
            "warren_workers": {
                "hosts": {
                    "w1": {"ansible_host": "10.0.0.21", "warren_node_labels": {"disk": "ssd"}}
                }
            }
        },
        {
            "warren_managers": {"hosts": {"w1": None, "m1": None}},
            "warren_workers": {"hosts": {"m1": {"ansible_host": "10.0.0.11"}}},
        },
    ]


def test_engine_labels_that_services_use_become_node_labels() -> None:
    swarm = answers.swarm()
    template = {"Placement": {"Constraints": ["engine.labels.rack!=r1"]}}
    swarm["services"].append(answers.service("a", "", {}, template=template))

    first = yaml.safe_load(blocks(page_of(swarm), "yaml")[0])

    assert first["warren_workers"]["hosts"]["w2"]["warren_node_labels"] == {"rack": "r2"}


def test_ports_and_items_to_review_are_listed() -> None:
    page = page_of(answers.swarm())

    assert "| 80/tcp | shop | [2](#step-2) |" in section(page, "Ports")
    before = section(page, "Before the first step")
    assert "| shop | services.web.environment.HOST | is not imported, because its value" in before
    assert "If registry.example requires a password" in before


def test_stacks_with_a_common_network_are_named() -> None:
    swarm = answers.swarm()
    swarm["networks"].append(answers.network("proxy", ""))
    for service in swarm["services"][1:3]:
        service["Spec"]["TaskTemplate"]["Networks"] = [{"Target": "id-proxy"}]

    assert "| proxy | shop, watch |" in section(page_of(swarm), "Calls between stacks")


def test_the_pages_use_only_existing_warren_commands() -> None:
    pages = [page_of(answers.swarm()), page_of(answers.swarm(), volume_text.NAME)]
    commands = [
        shlex.split(line.partition(" | ")[0], comments=True)[1:]
        for page in pages
        for block in blocks(page)
        for line in block.splitlines()
        if line.startswith("warren ")
    ]

    assert len(commands) > 10
    for words in commands:
        build_parser().parse_args(words)


def test_volumes_are_listed_with_source_and_target() -> None:
    text = page_of(answers.swarm(), volume_text.NAME)

    assert "| shop_data | shop-data | shop | local | w1 | 1 GiB | w1 |" in text
    copying = section(text, "shop-data")
    assert "warren apply -f shop/volumes.yml --owner shop\n" in copying
    assert (
        "-C /var/lib/docker/volumes/shop_data/_data -cf - .' \\\n  | ssh root@10.0.0.21" in copying
    )


def test_volumes_with_data_on_several_hosts_need_a_decision() -> None:
    swarm = answers.swarm()
    swarm["tasks"].append(answers.task("shop_db", 2, "w2"))

    text = page_of(swarm, volume_text.NAME)

    assert "**w1, w2 each have their own data under this name.**" in text


def test_the_list_of_secrets_can_be_applied_once_the_values_are_there(tmp_path: Path) -> None:
    path = tmp_path / secrets_template.NAME
    path.write_text(page_of(answers.swarm(), secrets_template.NAME))
    (tmp_path / "secrets").mkdir()
    (tmp_path / "secrets/shop-db-password").write_text("hidden")

    sections = declaration_files.sections_of([str(path)])
    declaration = declarations.parse(sections, declaration_files.read)

    assert [(each.spec.name, each.value) for each in declaration.secrets] == [
        ("shop-db-password", b"hidden")
    ]
    assert "# shop_db_password in the Swarm, used by shop_db, shop_web\n" in path.read_text()
    assert "/root/run/secrets/db_password' > secrets/shop-db-password\n" in path.read_text()


def test_names_are_quoted_in_commands() -> None:
    swarm = answers.swarm()
    swarm["nodes"][1]["Description"]["Hostname"] = "w1; reboot"
    swarm["services"][3]["Spec"]["Name"] = "a b"

    page = page_of(swarm)

    lines = [line for block in blocks(page) for line in block.splitlines()]
    remote = [shlex.split(shlex.split(line)[2]) for line in lines if line.startswith("ssh ")]
    assert ["docker", "node", "update", "--availability", "drain", "w1; reboot"] in remote
    assert ["docker", "service", "scale", "--detach", "a b=0"] in remote


def test_user_text_cannot_escape_its_table_cell() -> None:
    assert (
        markdown.table(("a", "b"), [("x|y\nz", "")])
        == "| a | b |\n| --- | --- |\n| x\\|y z | - |\n"
    )
