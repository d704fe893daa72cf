"""Tests that `records.dataclass` makes the same classes as the standard decorator."""

import copy
import dataclasses
import inspect
import pickle
import re
from dataclasses import FrozenInstanceError, field
from pathlib import Path
from typing import Any, ClassVar

import pytest
from warren.model import records
from warren.model.backoff import Backoff


def a_class(decorator: Any, **options: bool) -> Any:
    @decorator(frozen=True, slots=True, **options)
    class Sample:
        """A record with each sort of field."""

        LIMIT: ClassVar[int] = 9
        name: str
        count: int = 1
        token: str = field(default="", repr=False)
        notes: list[str] = field(default_factory=list, compare=False)

        def __post_init__(self) -> None:
            if self.count > self.LIMIT:
                raise ValueError("too many")

    return Sample


def behavior(kind: Any) -> list[object]:
    record = kind(name="a", token="hidden")
    others = (kind(name="a", token="hidden", notes=["x"]), kind(name="a"), "a")
    return [
        repr(record),
        hash(record),
        [record == other for other in others],
        dataclasses.asdict(dataclasses.replace(copy.deepcopy(record), count=2)),
        record.notes is kind(name="b").notes,
        str(inspect.signature(kind)),
        repr(kind.__dataclass_params__),
        (kind.__slots__, kind.__match_args__, sorted(vars(kind))),
    ]


@pytest.mark.parametrize("options", [{}, {"kw_only": True}, {"order": True}], ids=str)
def test_a_record_behaves_as_a_standard_one(options: dict[str, bool]) -> None:
    lazy, standard = (a_class(each.dataclass, **options) for each in (records, dataclasses))

    assert behavior(lazy) == behavior(standard)


def test_a_record_is_frozen() -> None:
    record = a_class(records.dataclass)("a")

    with pytest.raises(FrozenInstanceError, match="cannot assign to field 'name'"):
        record.name = "b"
    with pytest.raises(FrozenInstanceError, match="cannot delete field 'name'"):
        del record.name


def test_a_record_checks_its_arguments() -> None:
    kind = a_class(records.dataclass)

    with pytest.raises(TypeError, match=r"Sample.__init__\(\) missing 1 required"):
        kind()
    with pytest.raises(ValueError, match="too many"):
        kind("a", 10)


def test_a_standard_dataclass_can_extend_a_record() -> None:
    @dataclasses.dataclass(frozen=True)
    class Extended(a_class(records.dataclass)):  # type: ignore[misc]
        more: int = 0

    assert dataclasses.astuple(Extended("a", more=2)) == ("a", 1, "", [], 2)


def test_a_record_keeps_its_own_methods() -> None:
    @records.dataclass(frozen=True, slots=True)
    class Secret:
        value: str

        def __repr__(self) -> str:
            return "(hidden)"

    assert repr(Secret("a")) == "(hidden)"


def test_a_record_can_be_pickled() -> None:
    record = Backoff()

    assert pickle.loads(pickle.dumps(record)) == record


def test_the_model_defines_no_record_with_the_standard_decorator() -> None:
    standard = re.compile(r"^from dataclasses import .*\bdataclass\b", re.MULTILINE)
    files = Path(records.__file__).parent.rglob("*.py")

    assert [each.name for each in files if standard.search(each.read_text())] == []
