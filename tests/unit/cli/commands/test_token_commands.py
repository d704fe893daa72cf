"""Tests `warren token` and `warren ui` against an in-memory manager."""

from tests.unit.cli.command import Run


def test_tokens_are_created_listed_and_revoked(warren: Run) -> None:
    made = warren("token", "create", "grafana", "--role", "viewer", "--ttl", "30d")
    own = warren("token", "create")
    listed = [line.split()[:4] for line in warren("token", "ls").out.splitlines()]
    by_name = {name: number for number, name, _, _ in listed[1:]}
    revoked = warren("token", "revoke", by_name["grafana"])
    again = warren("token", "revoke", by_name["grafana"])

    assert made.out.startswith(f"warren-access-{by_name['grafana']}-")
    assert own.code == 0
    assert listed[0] == ["ID", "NAME", "ROLE", "ISSUER"]
    assert sorted(row[1:] for row in listed[1:]) == [
        ["grafana", "viewer", "root"],
        ["root", "viewer", "root"],
    ]
    assert revoked.code == 0
    assert again.err == f"warren: token {by_name['grafana']} not found\n"


def test_a_credential_is_not_a_token(warren: Run) -> None:
    warren("access", "issue", "vera")

    assert warren("token", "ls").out.splitlines()[1:] == []


def test_ui_says_what_to_set_while_the_gateway_is_off(warren: Run) -> None:
    said = warren("ui", "--no-open")

    assert (said.code, said.err) == (
        1,
        (
            "warren: the gateway is disabled; set warren_gateway_port, for example to 7442, and "
            "run site.yml\n"
        ),
    )


def test_controls_can_be_repeated_or_separated_by_commas(warren: Run) -> None:
    warren("token", "create", "--role", "deployer", "--controls", "db,app", "--controls", "web")

    assert "deployer (controls app, db, web)" in warren("token", "ls").out
