import socket
from pathlib import Path

import pytest
from warren.installer import probes
from warren.installer.probes import Login, Machine
from warren.installer.targets import Target
from warren.model.errors import FailedPrecondition

from tests.unit.installer.stand_ins import write_program

TARGET = Target(user="deploy", host="alias")
LOGIN = Login(connect_seconds=5)
UNKNOWN_KEY = "echo Host key verification failed. >&2; exit 255"


def test_describes_a_usable_host(host: Path) -> None:
    variables = {"ansible_user": "other", "ansible_ssh_common_args": "-J 'jump host'"}

    machines = probes.examine([TARGET], Login(connect_seconds=5, variables=variables))

    assert machines == [Machine(target=TARGET, hostname="Box.lan", address="192.0.2.7")]
    assert " -l deploy -J jump host -- alias " in (host / "calls").read_text()
    assert "StrictHostKeyChecking" not in (host / "calls").read_text()


def with_sudo(host: Path, prompt: str) -> None:
    """Installs a sudo that needs a password. `$4` in `prompt` is the one that it was given."""
    write_program(host / "id", "echo 1000")
    asks = f'[ $2 = -S ] && printf %s "{prompt}" >&2'
    write_program(host / "sudo", f'{asks} && read password && [ "$password" = hunter2 ]')


@pytest.mark.parametrize(
    ("prompt", "method"), [("$4", ""), ("[sudo: $4] Password: ", "warren.core.sudo_rs")]
)
def test_gives_sudo_its_password_on_standard_input(host: Path, prompt: str, method: str) -> None:
    with_sudo(host, prompt)

    (machine,) = probes.examine([TARGET], Login(connect_seconds=5, sudo_password="hunter2"))

    assert (machine.needs_sudo, machine.become_method) == (True, method)
    assert "hunter2" not in (host / "calls").read_text()


def test_recognizes_sudo_rs_if_only_ansible_has_the_password(host: Path) -> None:
    with_sudo(host, "[sudo: $4] Password: ")
    login = Login(connect_seconds=5, variables={"ansible_become_password": "{{ vaulted }}"})

    assert probes.examine([TARGET], login)[0].become_method == "warren.core.sudo_rs"


def test_refuses_a_prompt_that_ansible_would_wait_for_in_vain(host: Path) -> None:
    with_sudo(host, "LDAP password: ")

    with pytest.raises(FailedPrecondition, match="a prompt that Ansible does not recognize"):
        probes.examine([TARGET], Login(connect_seconds=5, sudo_password="hunter2"))


@pytest.mark.parametrize(
    ("programs", "problem"),
    [
        ({"uname": "echo FreeBSD"}, "the host runs FreeBSD, but Warren requires Linux"),
        ({"python3": "exit 1"}, "Python 3.9 or later is not installed"),
        ({"id": "echo 1000"}, "sudo is not installed"),
        ({"id": "echo 1000", "sudo": "exit 1"}, "sudo needs a password or refuses the user"),
        ({"client/ssh": "echo Log in as ubuntu.; exit 142"}, "cannot run .*: Log in as ubuntu."),
        ({"client/ssh": "echo 'Permission denied (publickey).' >&2; exit 255"}, "the login was"),
        ({"client/ssh": UNKNOWN_KEY}, "the host key is unknown"),
        ({"client/ssh": f"echo HAS CHANGED >&2; {UNKNOWN_KEY}"}, "the host key has changed"),
    ],
)
def test_names_the_problem_of_a_host(host: Path, programs: dict[str, str], problem: str) -> None:
    for name, script in programs.items():
        (host / name).unlink(missing_ok=True)
        write_program(host / name, script)

    with pytest.raises(FailedPrecondition, match=f"^deploy@alias: {problem}"):
        probes.examine([TARGET], LOGIN)


def test_the_real_ssh_reports_an_unreachable_host() -> None:
    login = Login(connect_seconds=5, variables={"ansible_ssh_common_args": "-F none"})
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        target = Target(host="127.0.0.1", port=closed.getsockname()[1])

        with pytest.raises(FailedPrecondition, match=r": unreachable: .* Connection refused$"):
            probes.examine([target], login)
