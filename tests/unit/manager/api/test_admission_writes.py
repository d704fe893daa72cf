"""Tests that admission policies evaluate every write that they must, and hold up no other."""

import asyncio
import json
import subprocess
import sys
from dataclasses import replace

import pytest
from warren.api import convert, methods, warren_pb2
from warren.manager import admission
from warren.manager.api.admission_policies import AdmissionPoliciesApi
from warren.manager.api.jobs import JobsApi
from warren.manager.api.rollouts import RolloutsApi
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ROOT
from warren.model import manifest
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.volumes import HOLD_LABEL
from warren.state.commands import PutAdmissionPolicy
from warren.testing.fake_webhooks import FakeWebhook, FakeWebhookSender

from tests.unit.manager.declaration_kit import apply
from tests.unit.manager.manager_kit import a_cluster_state, a_kit

TRUSTED = {
    "name": "trusted",
    "kinds": "service",
    "require": "containers.all(c, c.image.startsWith('ours.example/'))",
    "message": "use our images",
}
DENIED = "admission policy trusted denied service web: use our images"
HOOK = {"name": "hook", "kinds": "service", "webhook": {"url": "https://policy.example"}}
OURS, THEIRS = {"name": "web", "image": "ours.example/web"}, {"name": "web", "image": "theirs/web"}
MOUNTING = {
    **OURS,
    "replicas": 2,
    "mounts": [{"source": "data", "target": "/d", "read_only": True}],
}
PORT = [{"target": 80, "published": 8080}]

EVALUATED = {
    *("ApplyService", "ApplyRoute", "ApplyVolume", "ApplyCustomResource", "ApplyDeclaration"),
    *("ConditionalWrite", "RunJob", "RollBackService", "MoveVolume", "ReleaseVolume"),
    *("FillVolume", "PushImage", "RestoreVolume"),
}
EXEMPT = {
    "the way out is always open": (
        *("DeleteService", "DeleteRoute", "DeleteVolume", "DeleteCustomResource"),
        *("AbortRollout", "PauseRollout", "CancelRun", "CancelVolumeMove", "StopTask"),
        *("StopService", "SetStopTimeout", "ApplyAdmissionPolicy", "DeleteAdmissionPolicy"),
    ),
    "it acts on what was admitted, or changes no spec": (
        *("PromoteRollout", "ResumeRollout", "Rebalance"),
        *("RestartService", "StartService", "HoldVolume", "ResumeVolume", "ResolveImage"),
        *("SetCustomResourceStatus", "FinishCustomResourceDeletion", "OrderCertificates"),
        *("Exec", "ExecStream", "ExecAsUser", "ExecStreamAsUser", "Copy"),
        *("PortForward", "Attach", "RunBackup", "CancelBackup"),
    ),
    "policies do not apply to its kind": (
        *("ApplySecret", "DeleteSecret", "ApplyConfig", "DeleteConfig"),
        *("ApplyImport", "DeleteImport", "ApplyRanking", "DeleteRanking"),
        *("ApplyCustomResourceDefinition", "DeleteCustomResourceDefinition"),
        *("UploadBlob", "DeletePushedImage", "PrunePushedImages", "PruneImages"),
        *("TakeLease", "RenewLease", "ReleaseLease"),
    ),
    "it operates the cluster": (
        "TestNotification",
        *("ApplyNode", "DeleteNode", "ApplyCluster", "MoveStore", "ApplyAutolock", "Unlock"),
        *("RotateSecretKeys", "RotateKeys", "RotateCa", "RotateIdentityCa"),
        *("CreateJoinToken", "DeleteJoinToken", "CreateToken", "IssueOperatorCertificate"),
        *("RenewAccess", "RevokeAccess", "InvitePeer", "AcceptPeering", "DeletePeering"),
        *("PausePeering", "ResumePeering", "ForgetPeer", "CheckNodes", "TakeOverCluster"),
    ),
}


@pytest.fixture
async def kit():
    async with a_kit(a_cluster_state()) as kit:
        kit.context.webhooks.sender = FakeWebhookSender()
        yield kit


@pytest.fixture
def hook(kit):
    return kit.context.webhooks.sender.webhooks.setdefault("policy.example:443", FakeWebhook())


async def put(kit, service, caller=ROOT, **options):
    spec, fields = manifest.parse_service(service, partial=True)
    request = warren_pb2.ApplyServiceRequest(
        spec=convert.to_message(spec), fields=fields, **options
    )
    return await ServicesApi(kit.context).apply_service(request, caller)


async def denial(call) -> str:
    with pytest.raises(FailedPrecondition) as raised:
        await call
    return str(raised.value)


def rule(require, kinds="service", **more):
    return [{"name": "rule", "kinds": kinds, "require": require, "message": "no", **more}]


def test_every_method_that_changes_something_is_evaluated_or_exempt():
    changing = [each.name for each in methods.METHODS if each.service == "Control" and each.changes]

    listed = [*EVALUATED, *(name for names in EXEMPT.values() for name in names)]

    assert sorted(listed) == sorted(changing)


def test_a_manager_does_not_load_cel_by_itself():
    code = "import sys, warren.manager.main; sys.exit('cel_expr_python' in sys.modules)"

    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


@pytest.mark.parametrize("dry_run", [False, True])
async def test_a_denial_is_the_same_everywhere_and_stores_nothing(kit, dry_run):
    await apply(kit, admission_policies=[TRUSTED])
    before = kit.context.store.state

    alone = await denial(put(kit, THEIRS, dry_run=dry_run))
    declared = await denial(apply(kit, services=[THEIRS], volumes=[{"name": "v"}], dry_run=dry_run))

    assert (alone, declared) == (DENIED, DENIED)
    assert kit.context.store.state == before
    denials, _ = kit.context.admission_counts.metrics(before)
    assert [(s.labels, s.value) for s in denials.samples] == [
        ({"policy": "trusted"}, 0 if dry_run else 2)
    ]


async def test_the_merged_spec_is_evaluated_with_its_sidecars(kit):
    await apply(kit, admission_policies=[TRUSTED], services=[OURS])
    sidecar = {"name": "setup", "image": "theirs/setup", "once": True}

    assert (await put(kit, {"name": "web", "env": {"A": "1"}})).changed
    assert await denial(put(kit, {"name": "web", "sidecars": [sidecar]})) == DENIED
    assert await denial(put(kit, THEIRS)) == DENIED


async def test_a_declaration_must_pass_the_policies_that_it_leaves(kit):
    assert await denial(apply(kit, admission_policies=[TRUSTED], services=[THEIRS])) == DENIED
    await apply(kit, admission_policies=[TRUSTED], owner="me")

    applied = await apply(kit, services=[THEIRS], owner="me", prune=True)

    assert [str(each.key) for each in applied.pruned] == ["admission-policy trusted"]


async def test_all_denials_are_reported_within_a_limit(kit):
    services = [{**THEIRS, "name": f"web-{number}"} for number in range(100)]

    message = await denial(apply(kit, admission_policies=[TRUSTED], services=services))

    assert message.count("denied service") == 23
    assert message.endswith("service web-22: use our images; and 77 more")


async def test_a_plan_lists_existing_violations_which_can_only_be_scaled(kit):
    await apply(kit, services=[THEIRS, {**OURS, "name": "db"}])

    planned = await apply(kit, admission_policies=[TRUSTED], dry_run=True)
    applied = await apply(kit, admission_policies=[TRUSTED], services=[THEIRS])
    scaled = await put(kit, {"name": "web", "replicas": 3})

    plan = ("service web violates admission policy trusted: use our images",)
    assert planned.admission_policies[0].plan == applied.admission_policies[0].plan == plan
    assert scaled.warnings == [
        "admission policy trusted warns about service web, which can only be scaled: use our images"
    ]
    assert await denial(put(kit, {"name": "web", "replicas": 4, "args": ["x"]})) == DENIED


@pytest.mark.parametrize(
    ("require", "replicas", "is_admitted"),
    [
        ("service.replicas <= 5", 8, True),
        ("service.replicas <= 5", 11, False),
        ("service.replicas >= 10", 9, False),
        ("user == 'alice'", 8, False),
    ],
)
async def test_scaling_is_no_way_around_a_policy(kit, require, replicas, is_admitted):
    await put(kit, {**OURS, "replicas": 10})
    await apply(kit, admission_policies=rule(require))

    scale = put(kit, {"name": "web", "replicas": replicas})

    assert (await scale).changed if is_admitted else "denied" in await denial(scale)


async def test_warnings_reach_the_response_and_the_audit_trail(kit):
    await apply(
        kit, admission_policies=rule("false", ["service", "volume", "route"], action="warn")
    )
    route = {"name": "old", "host": "a.example", "redirect": "https://b.example"}

    applied = await apply(kit, services=[OURS], volumes=[{"name": "data"}], routes=[route])

    lines = [
        f"admission policy rule warns about {each}: no"
        for each in ("volume data", "service web", "route old")
    ]
    results = (*applied.volumes, *applied.services, *applied.routes)
    assert [each.warnings[-1] for each in results] == lines
    assert json.loads(kit.context.store.state.audit.line)["warnings"] == lines


@pytest.mark.parametrize(
    ("policy", "change", "denied"),
    [
        (
            rule("route.host.endsWith('.ours') && route.service == 'web'", "route"),
            {"ports": [{"target": 80}], "routes": [{"host": "a.ours"}, {"host": "a.theirs"}]},
            "route web.routes[1]",
        ),
        (
            rule("volume.mode != '0777'", "volume"),
            {
                "stateful": True,
                "mounts": [{"source": "data", "target": "/d", "per_slot": True, "mode": "0777"}],
            },
            "volume data-1 of service web",
        ),
        (
            rule("service.update.on_failure != 'continue'"),
            {"image": "ours.example/new", "update_override": {"on_failure": "continue"}},
            "service web",
        ),
    ],
)
async def test_what_a_service_brings_along_is_evaluated(kit, policy, change, denied):
    first = {**OURS, "stateful": change.get("stateful", False)}
    await apply(kit, admission_policies=policy, services=[first])

    message = await denial(apply(kit, services=[{**OURS, **change}]))

    assert message == f"admission policy rule denied {denied}: no"


async def test_a_run_is_evaluated_only_for_its_overrides(kit):
    await put(kit, {**OURS, "mode": "job"})
    await apply(kit, admission_policies=rule("!('DEBUG' in service.env) && service.args == ['a']"))

    def run(**overrides):
        request = warren_pb2.RunJobRequest(service="web", dry_run=True, **overrides)
        return JobsApi(kit.context).run_job(request, ROOT)

    assert (await run()).changed
    assert (await run(args=["a"])).changed
    assert "denied service web" in await denial(run(args=["a"], env={"DEBUG": "1"}))


def hold(kit, replicas, volume="data"):
    labels = {f"{HOLD_LABEL}web": str(replicas)} if replicas else {}
    return apply(kit, volumes=[{"name": volume, "labels": labels}])


@pytest.mark.parametrize(
    "policy", [rule("false", ["service", "volume"]), rule("service.replicas == 2"), [HOOK]]
)
async def test_no_policy_stops_a_backup(kit, policy):
    await apply(kit, volumes=[{"name": "data"}], services=[MOUNTING])
    await apply(kit, admission_policies=policy)

    await hold(kit, 2)
    scaled = [await put(kit, {"name": "web", "replicas": count}) for count in (0, 2)]
    released = await hold(kit, 0)

    assert [(each.changed, each.warnings) for each in scaled] == [(True, []), (True, [])]
    assert released.changed


async def test_a_hold_allows_nothing_but_what_a_backup_does(kit):
    await apply(kit, volumes=[{"name": "data"}], services=[MOUNTING])
    await apply(kit, admission_policies=rule("service.replicas == 2"))

    assert "denied service web" in await denial(put(kit, {"name": "web", "replicas": 0}))
    for volume in ("data", "new"):
        assert await denial(hold(kit, 9, volume)) == (
            f"admission policy rule denied volume {volume}: the label warren.replicas-of/web is "
            "reserved for backups, and must be the service's number of replicas"
        )
    await hold(kit, 2)
    assert "denied" in await denial(put(kit, {"name": "web", "replicas": 0, "args": ["x"]}))
    await put(kit, {"name": "web", "replicas": 0})
    assert "denied" in await denial(put(kit, {"name": "web", "replicas": 9}))


async def test_a_custom_resource_is_evaluated(kit):
    definition = {"name": "database", "schema": {"type": "object", "additionalProperties": True}}
    policy = rule("database.spec.size <= 10", "database")
    await apply(kit, custom_resource_definitions=[definition], admission_policies=policy)

    def declare(**spec):
        return apply(kit, custom_resources=[{"kind": "database", "name": "a", "spec": spec}])

    assert (await declare(size=10)).changed
    assert await denial(declare(size=11)) == "admission policy rule denied database a: no"
    assert "there is no key 'size'" in await denial(declare())


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"kinds": []}, "kinds: must name at least one kind, such as service"),
        ({"kinds": "services"}, "kinds: services is not one of service, route, volume"),
        ({"require": ""}, "require: is required unless webhook is set"),
        ({"webhook": HOOK["webhook"]}, "require: cannot be combined with webhook"),
        ({"when": "service.stak == ''"}, "when: column 8: unknown field stak; did you mean stack?"),
        (
            {"kinds": ["service", "route"]},
            "require: for the kind route: column 1: unknown variable",
        ),
    ],
)
async def test_an_invalid_policy_is_not_stored(kit, keys, message):
    with pytest.raises(InvalidInput) as raised:
        await apply(kit, admission_policies=[{**TRUSTED, **keys}])

    assert str(raised.value).startswith(f"admission_policies.trusted.{message}")


async def test_policies_are_refused_while_a_manager_is_old(kit):
    kit.log.known_version = 5

    assert "not all managers have" in await denial(apply(kit, admission_policies=[TRUSTED]))
    assert (await put(kit, THEIRS)).changed


@pytest.mark.parametrize("policy", [TRUSTED, {**TRUSTED, "require": "service.replicas < 5"}])
async def test_a_policy_stored_before_the_commit_still_applies(kit, monkeypatch, policy):
    store, version = kit.context.store, (await put(kit, OURS)).version
    commit, spec = store.commit, manifest.parse_admission_policy(policy)[0]

    async def overtaken(command, **options):
        if not store.state.admission_policies:
            await commit(PutAdmissionPolicy(spec=spec, expected_version=0, now=kit.context.now()))
        return await commit(command, **options)

    monkeypatch.setattr(store, "commit", overtaken)
    write = put(kit, THEIRS, replace(ROOT, call="one"), expected_version=version)

    assert await denial(write) == DENIED if policy == TRUSTED else (await write).changed


@pytest.mark.parametrize("is_recent", [True, False])
async def test_a_retry_of_a_committed_call_is_not_denied(kit, monkeypatch, is_recent):
    caller = replace(ROOT, call="one")
    first = await put(kit, THEIRS, caller)
    await apply(kit, admission_policies=[TRUSTED], services=[OURS])
    if not is_recent:
        monkeypatch.setattr(kit.context.store, "state_before", lambda _: None)

    retried = await put(kit, THEIRS, replace(caller, attempt=2))

    assert (retried.changed, retried.version) == (True, first.version)
    assert kit.context.store.state.services["web"].spec.image == "ours.example/web"


async def test_a_retry_of_a_denied_call_is_denied(kit):
    await apply(kit, admission_policies=[TRUSTED])

    for attempt in (1, 2, 3):
        assert await denial(put(kit, THEIRS, replace(ROOT, call="one", attempt=attempt))) == DENIED


async def test_a_webhook_is_called_once_with_the_selected_changes(kit, hook):
    await apply(kit, admission_policies=[{**HOOK, "when": "service.name != 'db'"}])
    web = {**OURS, "ports": PORT}

    for _ in range(2):
        await apply(kit, services=[web, {**OURS, "name": "db"}])
    hook.body = b'{"denials": [{"kind": "service", "name": "web", "message": "frozen"}]}'

    (request,) = hook.requests
    assert [(each["name"], each["before"]) for each in request["changes"]] == [("web", None)]
    assert await denial(put(kit, THEIRS)) == "admission policy hook denied service web: frozen"
    assert len(hook.requests) == 2


@pytest.mark.parametrize("count", [1, 25], ids=["claiming", "exclusive"])
async def test_a_write_that_waits_for_a_webhook_holds_up_nothing(kit, hook, count):
    await put(kit, OURS)
    await put(kit, THEIRS)
    await apply(kit, admission_policies=[{**HOOK, "when": "service.name != 'free'"}])
    hook.hold = asyncio.Event()
    services = [{**OURS, "name": f"new-{number}"} for number in range(count)]
    services[0]["ports"] = PORT

    async with asyncio.TaskGroup() as group:
        waiting = group.create_task(apply(kit, services=services))
        await hook.called.wait()
        request = warren_pb2.RolloutActRequest(service="web", revision=1)
        rolled_back = await RolloutsApi(kit.context).roll_back_service(request, ROOT)
        other = await put(kit, {**OURS, "name": "free", "ports": [{"target": 1, "published": 81}]})
        assert (rolled_back.changed, other.changed, waiting.done()) == (True, True, False)
        hook.hold.set()

    assert waiting.result().changed
    assert len(hook.requests) == 1


async def test_a_change_during_the_wait_is_sent_to_the_webhook_again(kit, hook):
    await apply(
        kit, admission_policies=[{**HOOK, "when": "service.image != 'ours.example/web:latest'"}]
    )
    await put(kit, OURS)
    hook.hold = asyncio.Event()

    async with asyncio.TaskGroup() as group:
        group.create_task(put(kit, THEIRS))
        await hook.called.wait()
        await put(kit, {"name": "web", "replicas": 7})
        hook.hold.set()

    assert [each["changes"][0]["after"]["replicas"] for each in hook.requests] == [1, 7]


async def test_a_dead_webhook_denies_changes_but_not_its_own_removal(kit):
    await apply(kit, services=[OURS])
    await apply(kit, admission_policies=[HOOK])
    await apply(kit, admission_policies=[{**HOOK, "name": "lax", "action": "warn"}])

    assert not (await put(kit, OURS)).changed
    assert await denial(put(kit, THEIRS)) == (
        "admission policy hook: the webhook failed: policy.example:443: connection refused"
    )
    request = warren_pb2.DeleteAdmissionPolicyRequest(name="hook")
    await AdmissionPoliciesApi(kit.context).delete_admission_policy(request, ROOT)
    (warning,) = (await put(kit, THEIRS)).warnings
    assert warning.startswith("admission policy lax: the webhook failed")


async def test_other_work_runs_between_the_compilations_of_a_policy(monkeypatch) -> None:
    await admission.load()
    from warren.core.admission import expressions

    monkeypatch.setattr("warren.manager.time_slices.SLICE_SECONDS", 0)
    expressions.compiled.cache_clear()
    seen = set()

    async def count_compilations() -> None:
        while True:
            seen.add(expressions.compiled.cache_info().misses)
            await asyncio.sleep(0)

    policy = {"kinds": ["service", "route", "volume"], "when": "creates", "require": "user != ''"}
    async with a_kit(a_cluster_state()) as kit:
        counting = asyncio.create_task(count_compilations())
        await apply(kit, admission_policies=[{"name": "named", **policy}])
        counting.cancel()

    assert seen >= {1, 2, 3, 4, 5}
