"""Every kind has a module and an info module, which behave alike."""

import pytest
from warren.model import kinds

from tests.kinds.examples import EXAMPLES
from tests.modules.conftest import task

REPLACED = (kinds.RANKING,)
"""The kinds whose module replaces the whole object, as released."""


def test_the_info_module_finds_objects_by_name(call, objects):
    module = f"warren_{objects.kind.field}_info"

    found, missing, every = call(
        task(module, objects.manifest("one", {"stale": True})),
        task(module, objects.manifest("typo", {})),
        task(module, {}),
    ).results

    assert (found["exists"], missing["exists"], every["exists"]) == (True, False, True)
    assert not any(each["changed"] for each in (found, missing, every))


def test_absent_has_a_check_mode_and_is_idempotent(call, objects):
    module = f"warren_{objects.kind.field}"
    options = objects.manifest("one", {"state": "absent"})
    options |= {"force": True} if objects.example.rm else {}

    planned = call(task(module, options, check=True)).result
    assert objects.spec("one") is not None

    first, second = call(task(module, options), task(module, options)).results
    assert objects.spec("one") is None
    assert [each["changed"] for each in (planned, first, second)] == [True, True, False]
    assert planned["diff"]["before"]


@pytest.mark.parametrize("kind", [k for k in kinds.KINDS if k.has_apply], ids=lambda k: k.name)
def test_an_omitted_option_keeps_its_value(call, objects):
    module, example = f"warren_{objects.kind.field}", objects.example
    given = {**example.manifest, **example.change} if objects.kind in REPLACED else example.change
    options = objects.manifest("one", given)

    planned = call(task(module, options, check=True)).result
    assert objects.spec("one") == objects.expected("one"), planned

    first, second = call(task(module, options), task(module, options)).results
    assert objects.spec("one") == objects.expected("one", changed=True), first
    changes = bool(example.change)
    assert [each["changed"] for each in (planned, first, second)] == [changes, changes, False]


def test_every_kind_has_an_example():
    assert list(EXAMPLES) == list(kinds.KINDS)
