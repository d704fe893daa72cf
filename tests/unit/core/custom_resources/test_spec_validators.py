"""Tests which schemas are accepted, and how specs are validated against them."""

import subprocess
import sys

import pytest
import yaml
from warren.core.custom_resources.validators import SpecValidator
from warren.model import json_objects
from warren.model.errors import FailedPrecondition, InvalidInput

DATABASE = r"""
type: object
required: [engine]
x-team: data
$defs:
  name: {type: string, pattern: "^[a-z]+$"}
properties:
  engine: {enum: [postgres, mariadb], description: The server.}
  version: {type: string}
  replicas: {type: integer, minimum: 1}
  users: {type: array, uniqueItems: true, items: {$ref: "#/$defs/name"}}
  labels: {additionalProperties: {properties: {text: {type: string}}}}
  free: {type: object}
  size: {anyOf: [{type: integer}, {type: string, pattern: '^\d+GiB$'}]}
  address: {format: ipv4, not: {const: 0.0.0.0}}
if: {properties: {engine: {const: mariadb}, tested: true}}
then: {properties: {galera: {type: boolean}}}
"""


def problem(schema: object, spec: object = None) -> str:
    def text(value: object) -> str:
        return json_objects.encode(yaml.safe_load(value) if isinstance(value, str) else value)

    try:
        validator = SpecValidator(text(schema), "schema")
        if spec is not None:
            validator.validate(text(spec), "spec")
    except InvalidInput as error:
        return str(error)
    return ""


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ("users: [anna], labels: {a: {text: b}}, free: {any: 1}, size: 5GiB, galera: true", ""),
        ("replica: 1", "spec.replica: unknown key (did you mean replicas?)"),
        ("labels: {a: {b: 1}}", "spec.labels.a.b: unknown key (valid keys are text)"),
        ("tested: 1", "spec.tested: unknown key (valid keys are address, engine, free, galera,"),
        ("version: 1.10", "spec.version: 1.1 is not of type string; put it in quotes"),
        ("replicas: '3'", "spec.replicas: '3' is not of type integer; it is a string, like quoted"),
        ("replicas: true", "spec.replicas: true is not of type integer"),
        ("replicas: 0", "spec.replicas: 0 is less than the minimum of 1"),
        ('users: ["anna\\n"]', 'spec.users[0]: "anna\\n" does not match "^[a-z]+$"'),
        ("size: 5G", "spec.size: '5G' does not match any of the schemas in anyOf"),
        ("address: 0.0.0.0", "spec.address: '0.0.0.0' matches the schema in not"),
        ("address: here", 'spec.address: "here" is not a "ipv4"'),
    ],
)
def test_a_mistake_in_a_spec_is_named_by_its_path(spec: str, message: str) -> None:
    found = problem(DATABASE, f"{{engine: postgres, {spec}}}")

    assert found.startswith(message)
    assert bool(found) == bool(message)


def test_a_missing_key_and_a_wrong_choice_are_named() -> None:
    assert problem(DATABASE, {}) == "spec.engine: is required"
    assert problem(DATABASE, {"engine": "Postgres"}) == (
        "spec.engine: 'Postgres' is not one of 'postgres', 'mariadb'"
    )


def test_a_schema_can_forbid_one_key_or_all() -> None:
    assert problem("properties: {a: false}", {"a": 1}) == "spec.a: is not allowed"
    assert problem("additionalProperties: false", {"a": 1}) == (
        "spec.a: unknown key (there are no valid keys)"
    )


def test_without_a_schema_every_spec_is_valid() -> None:
    assert problem({}, {"a": [{"b": 1}]}) == ""


@pytest.mark.parametrize(
    ("schema", "message"),
    [
        ("requird: [a]", "schema.requird: unknown keyword (did you mean required?)"),
        ("properties: {a: {tpye: string}}", "schema.properties.a.tpye: unknown keyword"),
        ("properties: {a: string}", "schema.properties.a: 'string' is not a schema, such as"),
        ("properties: {a: {type: int}}", "'int' is not a type (did you mean integer?)"),
        ("properties: {a: {type: [null]}}", "null must be in quotes to name a type"),
        ("properties: {a: {required: true}}", "a.required: must be a list of keys, next to"),
        ("properties: {a: {default: 1}}", "a.default: is not supported: a spec is stored as"),
        ("properties: {a: {minimum: '1'}}", 'schema.properties.a.minimum: "1" is not of type'),
        ("properties: {a: {format: regex}}", "a.format: 'regex' is not one of date,"),
        ("properties: {a: {enum: [[1]]}}", "a.enum: supports only strings, numbers,"),
        ("properties: {a: {enum: 1}}", "a.enum: must be a list"),
        ("properties: {a: {pattern: '(?i)a'}}", "a.pattern: has flags such as (?i)"),
        ("type: array", "schema.type: must be object, because a spec is a mapping"),
        ("$schema: draft-07", "schema['$schema']: must be https://json-schema.org/draft/2020-12"),
        ("$ref: 'https://schemas.invalid/a'", "is not #/$defs/NAME; schemas are never fetched"),
        ("$ref: 'file:///nonexistent.json'", "is not #/$defs/NAME; schemas are never fetched"),
        ("$ref: '#/$defs/a'", "$defs has no 'a'"),
        ("$defs: {a: {items: {$ref: '#/$defs/a'}}}", "'a' refers to itself"),
        ("$defs: {unused: {tpye: a}}", "unused.tpye: unknown keyword"),
    ],
)
def test_a_mistake_in_a_schema_is_named_by_its_path(schema: str, message: str) -> None:
    assert message in problem(schema)


LABEL = "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"


@pytest.mark.parametrize(
    ("pattern", "good", "bad"),
    [
        ("^.{1,255}$", "é" * 255, "é" * 256),
        (r"^[\s\S]{0,4096}$", "a\n" * 2048, "a" * 4097),
        (rf"^{LABEL}(\.{LABEL})*$", ".".join(["a" * 63] * 3), "a" * 64),
        (r"^([a-z0-9-]{1,63}\.){1,127}[a-z]{2,63}$", "a." * 120 + "org", "a..org"),
        (r"^(\p{L}{1,63}\.)+\p{L}{2,63}$", "bücher.рф", "bücher.1"),
        (r"^[^@\s]{1,64}@[^@\s]{1,255}$", "a" * 64 + "@b", "a" * 65 + "@b"),
        (r"^\p{L}+$", "字" * 2000, "a1"),
        (r"^\p{Lu}[\p{L}\p{N}]{0,62}$", "Ärger2", "ärger"),
        (r"^[\p{L}\p{M}\p{Z}\p{S}\p{N}\p{P}]{0,256}$", "5 € für Tee!", "a\tb"),
    ],
    ids=lambda value: value[:20],
)
def test_an_ordinary_pattern_works(pattern: str, good: str, bad: str) -> None:
    schema = {"properties": {"a": {"items": {"pattern": pattern}}}}

    assert problem(schema, {"a": [good] * 5}) == ""
    assert problem(schema, {"a": [good, bad]}).startswith("spec.a[1]: ")
    assert "does not match" in problem(schema, {"a": [bad]})


@pytest.mark.parametrize(
    ("pattern", "cause"),
    [
        ("^(?!x)", "has a look-ahead, which is not supported"),
        ("(?<=x)a", "has a look-behind, which is not supported"),
        (r"(a)\1", "has a backreference, which is not supported"),
        ("(a", "has a ( that is not closed"),
        ("a)", "has a ) without a ("),
        ("[a", "has a [ that is not closed"),
        ("*.example", "has a * that repeats nothing"),
        ("a{2,1}", "has the repetition {2,1}, whose minimum exceeds its maximum"),
        ("^{{.*}}$", r"has a { that starts no repetition; write \{"),
        (r"[\w-.]", r"has the invalid class [\w-.]"),
        (r"\p{Foo}", r"has the invalid escape \p{Foo}"),
    ],
)
def test_a_refused_pattern_names_its_cause(pattern: str, cause: str) -> None:
    found = problem({"properties": {"a": {"pattern": pattern}}})

    assert found.startswith(f"schema.properties.a.pattern: {cause}")


def test_the_classes_of_a_schema_are_limited_but_can_be_reused() -> None:
    def schema(form: str) -> object:
        return {"properties": {f"k{n}": {"pattern": form % n} for n in range(32)}}

    assert problem(schema(r"^\p{L}{0,%d0}$")) == ""
    assert "too many different character classes" in problem(schema(r"^[\p{L}%d]+$"))


def test_references_that_multiply_are_refused() -> None:
    targets = {str(n): {"allOf": [{"$ref": f"#/$defs/{n - 1}"}] * 9} for n in range(1, 7)}

    assert problem({"$defs": {"0": True, **targets}, "$ref": "#/$defs/6"}) == (
        "schema: has more than 500 subschemas, counting each $ref as a copy of its target"
    )


def test_many_subschemas_for_one_value_are_refused() -> None:
    schema = {"additionalProperties": {"items": {"anyOf": [{"type": "string"}] * 64}}}

    assert problem(schema).startswith("schema: is too costly: up to 65 subschemas apply to one")


@pytest.mark.parametrize(
    ("keywords", "slow", "quick"),
    [
        ({"pattern": "a[ab]{60}c"}, "a" * 20_000, "a" * 61 + "c"),
        ({"pattern": "(a{999}){999}|b"}, "a" * 20_000, "b"),
        ({"items": {"pattern": "^.{1,255}$"}}, [*map(str, range(4900))], ["é" * 255] * 50),
        ({"items": {"minimum": -0.5}}, [5e-324] * 500, [1.5] * 1000),
        ({"uniqueItems": True}, [2**62 + n for n in range(500)], [*map(str, range(4000))]),
    ],
    ids=lambda value: type(value).__name__,
)
def test_only_a_spec_that_would_be_slow_is_refused(
    keywords: object, slow: object, quick: object
) -> None:
    schema = {"properties": {"a": keywords, "certificate": {"pattern": "^-----BEGIN "}}}
    certificate = "-----BEGIN " + "x" * 20_000

    assert problem(schema, {"a": slow}).startswith("spec: would take too long to check against")
    assert problem(schema, {"a": quick, "certificate": certificate}) == ""


def test_a_long_value_is_cut_from_the_message() -> None:
    found = problem({"properties": {"a": {"maxLength": 5}}}, {"a": "x" * 9000})

    assert len(found) < 250
    assert found.endswith("is longer than 5 characters")


def test_a_manager_does_not_load_the_library_by_itself() -> None:
    code = "import sys, warren.manager.main; sys.exit('jsonschema_rs' in sys.modules)"

    assert subprocess.run((sys.executable, "-c", code), check=False).returncode == 0


def test_a_missing_library_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "jsonschema_rs", None)

    with pytest.raises(FailedPrecondition, match="custom resources need jsonschema-rs"):
        problem({"title": "not cached"}, {})
