"""Tests the program of a node check's task, as a process on the loopback interface."""

import json
import socket
import subprocess
import sys

import pytest
from warren.drivers.checks import check_program
from warren.drivers.checks.node_checks import CheckHost

HOST = CheckHost("")
LOOPBACK = "127.0.0.1"


def command(*arguments):
    return [sys.executable, *HOST.command(*arguments)[1:]]


@pytest.fixture
def port():
    with socket.create_server((LOOPBACK, 0)) as free:
        port = free.getsockname()[1]
    with subprocess.Popen(command("serve", "abc", port)) as server:
        assert check_program.connect("abc", LOOPBACK, port, 60) == ""
        yield port
        server.kill()


def probe(*arguments):
    return json.loads(subprocess.check_output(command("probe", *arguments)))


def test_all_steps_pass(port, tmp_path):
    errors = probe("abc", 60, [str(tmp_path)], "localhost", LOOPBACK, port)

    assert errors == {"volume": "", "dns": "", "virtual_ip": ""}
    assert (tmp_path / "abc").read_text() == "abc"


def test_each_step_names_its_cause(tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.2", 0))
        port = closed.getsockname()[1]
        errors = probe("abc", 0.01, [f"{tmp_path}/absent"], "localhost", "127.0.0.2", port)

    assert errors == {
        "volume": f"cannot write to {tmp_path}/absent: No such file or directory",
        "dns": "localhost: resolves to 127.0.0.1 instead of 127.0.0.2",
        "virtual_ip": f"127.0.0.2:{port}: Connection refused",
    }


def test_a_connection_without_the_response_points_to_the_mtu():
    with socket.create_server((LOOPBACK, 0)) as silent:
        error = check_program.connect("abc", *silent.getsockname(), 0.04)

    assert error.endswith("large packets are lost; the mesh's MTU may be too high")


def test_a_port_in_use_is_not_chosen(port):
    assert HOST.unused_port([port, 0]) == 0
