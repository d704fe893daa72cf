"""Every kind has the same commands, with the same options and the same behavior."""

import json

import pytest
import yaml
from warren.cli import main
from warren.model import kinds

from tests.kinds.examples import EXAMPLES

CREATED = [kind for kind in kinds.KINDS if EXAMPLES[kind].create is not None]
UPDATED = [kind for kind in kinds.KINDS if kind.has_apply]


def only(chosen):
    return pytest.mark.parametrize("kind", chosen, ids=lambda kind: kind.name)


def printed(result):
    assert result.code == 0, result.err
    return json.loads(result.out)


def test_ls_and_inspect_agree(warren, objects):
    noun, one = objects.kind.name, objects.name("one")

    listed = printed(warren(noun, "ls", "--stale", "--filter", "name=one", "-o", "json"))
    shown = printed(warren(noun, "inspect", one, "--stale", "-o", "json"))

    assert [each["name"] for each in listed] == ["one"]
    assert listed[0].keys() <= shown.keys()
    assert one in warren(noun, "ls", "-q").out.split()
    assert len(yaml.safe_load(warren(noun, "inspect", one, one).out)) == 2


def test_a_missing_object_is_reported_in_one_wording(warren, objects):
    kind, typo = objects.kind, objects.name("typo")
    commands = [("inspect", typo), ("rm", typo), ("rm", typo, "--dry-run")]
    if kind.has_apply:
        commands.append(("update", *objects.words(objects.example.update, "typo")))

    for words in commands:
        result = warren(kind.name, *words)

        assert result.code == 1
        assert result.err.startswith(f"warren: {kind.noun} {typo} not found"), words
    assert objects.spec("typo") is None


@only(CREATED)
def test_create_stores_the_object_unless_it_is_a_dry_run_or_exists(warren, objects):
    words = (objects.kind.name, "create", *objects.words(objects.example.create, "two"))

    printed(warren(*words, "--dry-run", "-o", "json"))
    assert objects.spec("two") is None

    printed(warren(*words, "-o", "json"))
    assert objects.spec("two") == objects.expected("two")

    again = warren(*words)
    assert again.code == 1
    assert f"{objects.kind.noun} {objects.name('two')} already exists" in again.err


@only(UPDATED)
def test_update_keeps_omitted_fields_and_has_a_dry_run(warren, objects):
    words = (objects.kind.name, "update", *objects.words(objects.example.update, "one"))

    printed(warren(*words, "--dry-run", "-o", "json"))
    assert objects.spec("one") == objects.expected("one")

    printed(warren(*words, "-o", "json"))
    assert objects.spec("one") == objects.expected("one", changed=True)


@only([kinds.SECRET, kinds.CONFIG])
def test_an_update_without_a_value_keeps_the_value(warren, objects):
    result = warren(objects.kind.name, "update", "one", "--label", "a=b", "-o", "json")

    assert printed(result)["version"] == 1


def test_rm_reports_each_name_once_and_has_a_dry_run(warren, objects):
    objects.create("two")
    one, two = objects.name("one"), objects.name("two")
    words = (objects.kind.name, "rm", one, two, one, *objects.example.rm.split(), "-o", "json")

    planned = printed(warren(*words, "--dry-run"))
    assert None not in (objects.spec("one"), objects.spec("two"))

    done = printed(warren(*words))
    assert (objects.spec("one"), objects.spec("two")) == (None, None)
    for results in (planned, done):
        assert [(each["name"], each["changed"]) for each in results] == [(one, True), (two, True)]


def test_rm_with_a_typo_removes_nothing(warren, objects):
    objects.create("two")
    names = map(objects.name, ("one", "typo", "two"))

    result = warren(objects.kind.name, "rm", *names, *objects.example.rm.split())

    assert (result.code, result.out) == (1, "")
    assert None not in (objects.spec("one"), objects.spec("two"))


@only([kinds.SECRET, kinds.CONFIG, kinds.VOLUME])
def test_rm_removes_nothing_if_one_object_is_in_use(warren, objects):
    objects.create("two")
    option = f"--{objects.kind.name}=two"
    option = "--mount=source=two,target=/data" if objects.kind is kinds.VOLUME else option
    assert warren("service", "create", "web", "web:1", option, "-d").code == 0

    result = warren(objects.kind.name, "rm", "one", "two")

    assert (result.code, result.out) == (1, "")
    assert "web" in result.err
    assert objects.spec("one") is not None


def test_names_are_completed(warren, objects):
    for verb in ("inspect", "rm"):
        assert objects.name("one") in warren("__complete", objects.kind.name, verb, "").out.split()


def commands(parser, path=()):
    """Yields the words and the parser of each command, without aliases."""
    below = parser._commands()
    if below is None:
        yield " ".join(path), parser
        return
    names = {child: name for name, child in reversed([*below.choices.items()])}
    for child, name in names.items():
        yield from commands(child, (*path, name))


READS = """
ls inspect ps services history traffic logs status cat violations test wait ca images info top usage
events audit convert config completion backup-verify tasks profile memory problems snapshots
can quotas outage
"""
"""The last words of the commands that change nothing."""
WITHOUT_DRY_RUN = {
    "runs a program or a test": """
        exec, service exec, cluster lease run, node check, volume check-driver, security check,
        port-forward
    """,
    "passes --check on to Ansible": "playbook",
    "only writes on this machine": """
        context use, context add, context export, logout, cluster backup, support-bundle, examples
    """,
    "has no cluster to ask yet": "cluster init, node join",
    "only creates a credential": """
        access create, token create, cluster join-token create, ui, login, context credential
    """,
    "depends on a key or a claim that only the real call can check": """
        cluster unlock, cluster autolock on, cluster autolock rotate, cluster autolock off,
        cluster lease take, cluster lease renew, cluster lease release
    """,
}


def test_every_command_that_changes_something_has_a_dry_run():
    lacking = {
        name
        for name, parser in commands(main.build_parser())
        if name.split()[-1] not in READS.split()
        and "--dry-run" not in parser._option_string_actions
    }

    assert lacking == {
        each.strip() for text in WITHOUT_DRY_RUN.values() for each in text.split(",")
    }


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("job list", "job ls"),
        ("job show a", "job inspect a"),
        ("crd ls", "custom-resource-definition ls"),
        ("secret rotate a", "secret update a"),
        ("cluster lease show", "cluster lease ls"),
        ("access issue a", "access create a"),
        ("access revoke a", "access rm a"),
        ("token revoke a", "token rm a"),
    ],
)
def test_released_spellings_are_aliases(old, new):
    parser = main.build_parser()

    assert parser.parse_args(old.split()) == parser.parse_args(new.split())


OTHER_CHANGES = """
service scale web=3
service restart web
task stop web.1
secret share db --export-to west
secret rotate-key
config share motd --export-to west
volume release data --node m2
volume resume data
volume move data m2 -d
volume move data --cancel
certificate renew --all
node drain m3
node promote m2
node demote m3
node rotate-key m2 --wait-timeout 0s
cluster rotate-ca --older-than 1000d
"""


@pytest.fixture
def populated(warren):
    for line in (
        "service create web web:1",
        "secret create db --from-literal x",
        "config create motd --from-literal x",
        "volume create data",
    ):
        assert warren(*line.split()).code == 0


@pytest.mark.parametrize("line", OTHER_CHANGES.strip().splitlines())
def test_other_changes_print_json_and_their_dry_run_changes_nothing(
    warren, manager, populated, line
):
    entries = manager.state.audit

    printed(warren(*line.split(), "--dry-run", "-o", "json"))
    assert manager.state.audit == entries

    printed(warren(*line.split(), "-o", "json"))


def test_commands_without_a_dry_run_print_json(warren, tmp_path):
    def run(*words):
        return printed(warren(*map(str, words), "-o", "json"))

    key, context = tmp_path / "key", tmp_path / "anna.yml"
    key.write_text("a long unlock key")
    claim = run("cluster", "lease", "take")["claim"]

    assert run("cluster", "lease", "renew", claim)["claim"] == claim
    assert run("cluster", "lease", "release", claim)["changed"]
    assert run("cluster", "autolock", "on", "--key-file", key)["enabled"]
    assert run("cluster", "unlock", "--key-file", key) == {"unlocked": []}
    assert run("cluster", "autolock", "off") == {"changed": True}
    assert run("access", "create", "anna", "--file", context) == {"file": str(context)}
    assert run("context", "add", "anna", context) == {"name": "anna"}
    assert run("context", "use", "anna") == {"name": "anna"}
    assert run("audit", "--check")["intact"]
    assert run("support-bundle", tmp_path / "bundle.tar.gz")["file"].endswith("bundle.tar.gz")


@pytest.mark.parametrize("noun", ["token", "cluster join-token", "access", "context"])
def test_credentials_are_removed_like_objects(warren, tmp_path, noun):
    if noun in ("access", "context"):
        warren("access", "create", "anna", "--file", str(tmp_path / "anna.yml"))
        warren("context", "add", "anna", str(tmp_path / "anna.yml"))
    else:
        warren(*noun.split(), "create")
    (name,) = warren(*noun.split(), "ls", "-q").out.split()

    typo = warren(*noun.split(), "rm", name, "typo")
    planned = printed(warren(*noun.split(), "rm", name, "--dry-run", "-o", "json"))
    done = printed(warren(*noun.split(), "rm", name, "-o", "json"))

    assert (typo.code, typo.out) == (1, "")
    assert "typo not found" in typo.err
    assert [(each["name"], each["changed"]) for each in planned + done] == [(name, True)] * 2
