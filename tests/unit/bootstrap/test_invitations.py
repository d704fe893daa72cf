"""Tests the text form of invitation tokens."""

import textwrap
from dataclasses import replace

import pytest
from warren.bootstrap import invitations, tokens
from warren.bootstrap.invitations import InvitationToken
from warren.model.errors import InvalidInput
from warren.model.nodes import NodeRole
from warren.model.services import Secret
from warren.testing.builders import NOON

TOKEN = InvitationToken(
    ca_digest=b"d" * 32,
    secret=b"s" * 32,
    peering="east",
    cluster_id="west-id",
    link_network="10.94.0.0/15",
    expires_at=NOON,
    addresses=("192.0.2.1:7444", "192.0.2.2:7444"),
)
TEXT = str(TOKEN.text())
JOIN_TOKEN = tokens.new(NodeRole.WORKER, b"d" * 32, key=Secret("key"), call="call").text()


@pytest.mark.parametrize(
    "text", [TEXT, f" {TEXT}\r\n", TEXT.upper(), f"\ufeff{TEXT}", textwrap.fill(TEXT, 72)]
)
def test_a_token_survives_mail_programs_and_editors(text: str) -> None:
    assert invitations.parse(text) == TOKEN


BAD = {
    "is empty": "\n",
    "is truncated": TEXT[:-9],
    "check digits do not match": TEXT[:11] + "a" + TEXT[12:],
    "is a join token": JOIN_TOKEN,
    "does not support": TEXT.replace("warren-1-", "warren-2-"),
    "does not begin with": "hello",
    "is damaged": replace(TOKEN, addresses=("unix:/run/warren.sock",)).text(),
    "is damaged;": replace(TOKEN, addresses=()).text(),
    "damaged; ask": replace(TOKEN, cluster_id=7).text(),
}


@pytest.mark.parametrize("message", BAD)
def test_an_invalid_token_is_explained_without_being_shown(message: str) -> None:
    with pytest.raises(InvalidInput, match=message) as raised:
        invitations.parse(BAD[message])

    assert tokens.base32(TOKEN.secret) not in str(raised.value)


def test_a_host_cannot_join_with_an_invitation() -> None:
    with pytest.raises(InvalidInput, match="is an invitation for a peer cluster"):
        tokens.parse(TEXT)
