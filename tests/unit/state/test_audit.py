"""Tests what the audit trail records about a change, and what it omits."""

import json
from typing import get_args

import pytest
from warren.model import audit as trail
from warren.model import kinds
from warren.model.records import replace
from warren.model.rollouts import RolloutState
from warren.model.secrets import SecretSpec
from warren.state import audit
from warren.state import commands as c
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing.builders import (
    NOON,
    a_node,
    a_secret_version,
    a_service,
    a_spec,
    a_state,
    an_update,
    at,
)

WEB = a_service("web", image="web:1", env={"PASSWORD": "planted-1"})


def lines_of(state: ClusterState, *transactions: tuple[c.Command, ...]) -> list[str]:
    """Returns one audit line for each transaction that changes something."""
    lines = []
    for number, commands in enumerate(transactions, start=1):
        made = c.Transaction(
            commands=commands, by="alice", origin="job 7", owner="shop", now=at(number)
        )
        before = state.audit
        state, outcome = apply(state, made)
        assert isinstance(outcome, c.Applied), outcome
        if state.audit is not None and state.audit is not before:
            lines.append(state.audit.line)
    return lines


def a_change(**values: object) -> c.PutService:
    spec = replace(WEB.spec, **values)  # type: ignore[arg-type]
    return c.PutService(spec=spec, expected_version=WEB.version, now=NOON)


def test_a_line_says_who_changed_what_and_no_value() -> None:
    change = a_change(image="web:2", env={"PASSWORD": "planted-2"}, args=("--key", "planted-3"))

    (line,) = lines_of(a_state(services=[WEB]), (change,))

    assert json.loads(line) == {
        "number": 1,
        "index": 101,
        "time": "2026-06-01T12:00:01.000Z",
        "by": "alice",
        "origin": "job 7",
        "owner": "shop",
        "changes": [
            {
                "object": "service web",
                "did": "changed",
                "fields": ["image", "args", "env"],
                "image": "web:2",
            }
        ],
        "previous": "",
    }


@pytest.mark.parametrize(
    ("before", "after", "held", "did"),
    [
        (RolloutState.WAITING, RolloutState.RUNNING, None, "rollout promoted"),
        (RolloutState.RUNNING, RolloutState.PAUSED, None, "rollout paused"),
        (RolloutState.PAUSED, RolloutState.RUNNING, None, "rollout resumed"),
        (RolloutState.WAITING, RolloutState.ROLLING_BACK, None, "rollout aborted"),
        (RolloutState.PAUSED, RolloutState.PAUSED, 0, "rollout held at 0 %"),
    ],
)
def test_a_rollout_is_audited_as_the_action_of_the_user(
    before: RolloutState, after: RolloutState, held: int | None, did: str
) -> None:
    service = an_update("web", rollout={"state": before})
    assert service.rollout is not None
    act = c.SetRollout(
        service="web",
        rollout=replace(service.rollout, state=after, held_weight=held),
        expected_version=service.rollout.version,
        now=NOON,
    )

    (line,) = lines_of(a_state(services=[service]), (act,))

    assert json.loads(line)["changes"] == [{"object": "service web", "did": did}]


def test_nodes_are_audited_by_name_and_batches_by_member() -> None:
    rotation = c.Batch(commands=(c.RequestKeyRotation(node_id="w1-id"),))
    node = a_node("w1")
    state = a_state(nodes=[replace(node, id="w1-id")])

    (line,) = lines_of(state, (rotation,))

    assert json.loads(line)["changes"] == [{"object": "node w1", "did": "asked for a new mesh key"}]


def test_a_new_secret_value_is_audited() -> None:
    spec = c.PutSecret(
        spec=SecretSpec(name="db"), value=a_secret_version(1), expected_version=0, now=NOON
    )
    state, _ = apply(a_state(), spec)
    again = replace(spec, value=a_secret_version(2), expected_version=state.secrets["db"].version)

    (line,) = lines_of(state, (again,))

    change = {"object": "secret db", "did": "changed", "fields": ["value"]}
    assert json.loads(line)["changes"] == [change]


def test_each_line_has_the_digest_of_the_one_before() -> None:
    first, second, third = lines_of(
        a_state(services=[WEB]),
        (c.PutService(spec=a_spec("a"), expected_version=0, now=NOON),),
        (c.PutService(spec=a_spec("b"), expected_version=0, now=NOON),),
        (c.RemoveService(name="b", expected_version=0, now=NOON),),
    )

    assert list(trail.breaches([first, second, third])) == []
    assert list(trail.breaches([second, third])) == []
    assert list(trail.breaches([first, third])) == ["line 2 is missing"]
    assert list(trail.breaches([first, second.replace("alice", "bob"), third])) == [
        "line 2 was changed: it does not match the digest in line 3"
    ]
    assert list(trail.breaches([first, "nonsense", second])) == [
        "after line 1: not a valid audit line: 'nonsense'"
    ]


def test_a_no_op_is_not_audited() -> None:
    state = a_state(services=[WEB])

    assert lines_of(state, (c.Batch(commands=()),)) == []


def test_every_user_command_is_audited() -> None:
    """A new command must either be audited or be listed as issued by the cluster itself."""
    said = {*audit._ACTIONS, *audit._CLUSTER_ACTIONS, c.Batch, c.Transaction}
    said |= {c.BeginBackupRun, c.SetBackupRun}
    said |= {getattr(c, kind.named("Remove")) for kind in kinds.OWNED} - {c.RemoveCustomResource}
    silent = {each.__name__ for each in get_args(c.Command) if each not in said}

    assert silent == DECLARING | BY_THE_CLUSTER


DECLARING = {
    "PutAdmissionPolicy",
    "PutClusterSpec",
    "PutConfig",
    "PutCustomResource",
    "PutCustomResourceDefinition",
    "PutImport",
    "PutNodeSpec",
    "PutPeeringSpec",
    "PutRanking",
    "PutRoute",
    "PutSecret",
    "PutService",
    "PutVolume",
    "ReleaseVolume",
    "RemoveCustomResource",
    "SetRollout",
    "StartRollout",
}
"""The commands whose audit line is derived from what they changed."""
BY_THE_CLUSTER = {
    "ForgetUsedToken",
    "AddRunTasks",
    "AllowKeySwitch",
    "AttachImageVolumes",
    "CreateCluster",
    "ExpireRanking",
    "FinishKeyRotation",
    "ForgetCertificate",
    "ForgetService",
    "ForgetVolume",
    "ForgetVolumeLeftover",
    "SetImageCopies",
    "SetVolumeData",
    "SetVolumeMove",
    "OfferNodeKey",
    "RecordAnalysis",
    "RemoveTask",
    "RenewLease",
    "ResealSecrets",
    "ScaleService",
    "SetAutoscaleProblem",
    "SetCustomResourceStatus",
    "SetDialerCredential",
    "SetEdgeProblems",
    "SetReceiverStatus",
    "SetExportNumbers",
    "SetFileImport",
    "SetHeldPorts",
    "SetImagePruning",
    "SetLinks",
    "SetNodeConditions",
    "SetNodeDescription",
    "SetNodePublicKey",
    "SetNodeSeenAddress",
    "SetNodeStatus",
    "SetPeeringCatalog",
    "SetPeeringProblem",
    "SetPreemption",
    "SetSecretKeys",
    "SetServiceVip",
    "SetTaskStatus",
    "SetWebhookProblem",
    "WithdrawTask",
}
"""The commands that the cluster issues, or that nodes issue for themselves. Renewing a lease is
listed because it changes nothing for others, and a controller's status because it is no spec.
"""
