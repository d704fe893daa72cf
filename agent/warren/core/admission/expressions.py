"""Compiles and evaluates CEL expressions. This is the only module that imports the library.

Import it only when a cluster has a policy. An expression is checked against the type of its kind
when it is compiled, and against the cost limit each time before it runs.
"""

import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from difflib import get_close_matches
from functools import cached_property, lru_cache
from typing import Any

from cel_expr_python import cel
from cel_expr_python.ext import ext_strings
from google.protobuf.wrappers_pb2 import StringValue

from warren.core.admission import costs, documents, effective, literals, syntax
from warren.core.admission.subjects import Subject
from warren.model import units
from warren.model.admission import BUILT_IN_KINDS, Spec
from warren.model.sidecars import Sidecar

LOGIN_RULE = "sign-in rule"
"""Takes the place of the kind for an expression whose only variable is `claims`."""

_TOO_MANY_ITERATIONS = f"its loops exceed {costs.ITERATIONS_MAX:,} iterations"
_JINJA_WORDS = {"and": "&&", "or": "||", "not": "!", "True": "true", "False": "false"}
_STRING = re.compile(r"""'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*\"""")
_DURATION_OR_STRING = re.compile(rf"""\bduration\(\s*['"]([\w.]+)['"]\s*\)|{_STRING.pattern}""")
_TYPE_NAMES = (
    "bool",
    "bytes",
    "double",
    "dyn",
    "int",
    "list",
    "map",
    "null_type",
    "string",
    "type",
    "uint",
)
"""The names that CEL declares itself. A kind with such a name is only `object`."""


class ExpressionError(Exception):
    """Raised with the reason why an expression is invalid, or has no result for an object."""


class TooCostlyError(ExpressionError):
    """Raised if an expression exceeds a limit for an object."""


class Inputs:
    """The variables for one object."""

    def __init__(
        self,
        kind: str,
        subject: Subject | None,
        user: str = "",
        role: str = "",
        view: Callable[[Spec], Spec] = effective.of_spec,
    ) -> None:
        """Takes the change to evaluate, or None for an object without any values."""
        self.kind = kind
        self._subject = subject
        self._caller = {"user": user, "role": role}
        self._view = view
        self._activation: cel.Activation | None = None
        self._has_before = False
        self.measurements = costs.Measurements(self._plain)

    def activation(self, *, with_before: bool) -> cel.Activation:
        """Returns the variables. Expressions share them, so that the library copies each once."""
        if self._activation is None or (with_before and not self._has_before):
            names = _variables(self.kind).keys() - (() if with_before else ("before",))
            values = {name: self._value(name) for name in names}
            self._activation = _environment(self.kind).Activation(values)
            self._has_before = with_before
        return self._activation

    def _value(self, name: str) -> Any:
        plain = self._plain(name)
        if name == "containers":
            return [documents.message_class(Sidecar)(**each) for each in plain]
        if not isinstance(plain, dict) or self.kind not in BUILT_IN_KINDS:
            return _with_whole_strings(plain)
        return self._message if plain is self._document else self._message_of(plain)

    def _plain(self, name: str) -> Any:
        subject = self._subject
        before = subject.before if subject is not None else None
        match name:
            case "before":
                return self._before
            case "creates":
                return before is None
            case "containers":
                return documents.containers_of(self._document)
            case "params":
                return []
            case "user":
                return self._caller[name]
            case "role" if self.kind != name:
                return self._caller[name]
            case "owner":
                return subject.owner if subject is not None else ""
            case _:
                return self._document

    def _message_of(self, document: documents.Document) -> Any:
        return documents.message_class(BUILT_IN_KINDS[self.kind])(**document)

    @cached_property
    def _message(self) -> Any:
        return self._message_of(self._document)

    @cached_property
    def _document(self) -> documents.Document:
        return documents.of_spec(self._view(self._subject.after)) if self._subject else {}

    @cached_property
    def _before(self) -> documents.Document:
        before = self._subject.before if self._subject is not None else None
        return documents.of_spec(self._view(before)) if before is not None else {}


class ClaimInputs(Inputs):
    """The variable of a sign-in rule."""

    def __init__(self, claims: Mapping[str, Any]) -> None:
        super().__init__(LOGIN_RULE, None)
        self.claims = dict(claims)

    def _plain(self, _name: str) -> Any:
        return self.claims


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Expression:
    """A compiled expression for objects of one kind."""

    program: cel.Expression
    estimator: costs.Estimator
    variables: frozenset[str]
    fields: frozenset[str]
    """The names of all fields that the expression reads."""
    warnings: tuple[str, ...]
    """The literals that probably do not mean what their author has in mind."""
    has_days: bool
    """True if a duration is written as only a manifest can, such as `1d`."""

    def evaluate(self, inputs: Inputs) -> bool:
        """Returns the result, or raises ExpressionError."""
        result = self._run(inputs).value()
        if not isinstance(result, bool):
            raise ExpressionError(_runtime_problem(result))
        return result

    def check_cost(self, inputs: Inputs) -> None:
        """Raises TooCostlyError if the expression exceeds a limit for the object."""
        self._run(inputs)

    def _run(self, inputs: Inputs) -> cel.Value:
        if not self.estimator.is_affordable(inputs.measurements):
            raise TooCostlyError("it exceeds the cost limit")
        try:
            return self.program.eval(inputs.activation(with_before="before" in self.variables))
        except RuntimeError as error:
            if "budget" in str(error):
                raise TooCostlyError(_TOO_MANY_ITERATIONS) from None
            raise ExpressionError(_line(error)) from None


@lru_cache(2048)
def compiled(text: str, kind: str, params: tuple[str, ...] = ()) -> Expression:
    """Returns the expression for objects of the kind, or raises ExpressionError."""
    if params:
        expression: Expression = compiled(text, kind)
        if "params" not in expression.variables:
            return expression
        # A loop over one item binds the name, so that all policies can share an activation.
        text = f"[{json.dumps(params, ensure_ascii=False)}].all(params, {text}\n)"
    try:
        program = _environment(kind).compile(text)
        if (rewritten := _with_cel_durations(text)) != text:
            program = _environment(kind).compile(rewritten)
    except RuntimeError as error:
        raise ExpressionError(_compile_problem(text, kind, error)) from None
    # A field of a custom resource has no type until it is read.
    allowed = (cel.Type.BOOL,) if kind in BUILT_IN_KINDS else (cel.Type.BOOL, cel.Type.DYN)
    if program.return_type() not in allowed:
        actual = program.return_type().name().lower().removeprefix(f"{documents.PACKAGE}.")
        raise ExpressionError(f"must be true or false, but is of type {actual}")
    tree = syntax.parse(program.serialize())
    nodes = list(syntax.walk(tree))
    calls = [node for node in nodes if isinstance(node, syntax.Call)]
    for call in calls:
        _check_call(call)
        _check_words(call)
    names = {node.name for node in nodes if isinstance(node, syntax.Name)} & _variables(kind).keys()
    return Expression(
        program=program,
        estimator=costs.Estimator(tree, names),
        variables=frozenset(names),
        fields=frozenset(node.field for node in nodes if isinstance(node, syntax.Select)),
        warnings=tuple(dict.fromkeys(each for call in calls for each in literals.warnings(call))),
        has_days=rewritten != text,
    )


def prepare() -> None:
    """Does the work of the first compilation and evaluation."""
    for kind in BUILT_IN_KINDS:
        compiled("object.name == ''", kind).evaluate(Inputs(kind, None))


def _check_call(call: syntax.Call) -> None:
    name, last = call.function, call.arguments[-1]
    if name not in costs.FUNCTIONS:
        raise ExpressionError(f"the function {name} is not supported")
    if name == "matches" and not isinstance(last, syntax.Constant):
        raise ExpressionError("the pattern of matches must be a string literal")
    if name in ("matches", "quantity", "duration") and isinstance(last, syntax.Constant):
        if not costs.Estimator(call, ()).is_affordable(costs.Measurements(str)):
            raise TooCostlyError("it exceeds the cost limit")
        probe = _probe(name).eval(data={"user": last.text.decode()})
        if probe.type() == cel.Type.ERROR:
            raise ExpressionError(f"{name}: {_line(probe.value())}")


def _check_words(call: syntax.Call) -> None:
    """Refuses a comparison with a word that the field cannot hold, which would never match."""
    for field, word in literals.compared(call):
        words = documents.choices(field.message, field.field)
        if words and word not in words:
            message = f"{field.field} is never {word[:60]!r}; it is one of {', '.join(words)}"
            raise ExpressionError(message)


def _with_cel_durations(text: str) -> str:
    """Returns the expression with durations such as `1d`, which CEL lacks, in seconds."""

    def rewritten(found: re.Match[str]) -> str:
        if found[1] is not None and _probe("duration").eval(data={"user": found[1]}).type() == (
            cel.Type.ERROR
        ):
            with suppress(ValueError, OverflowError):
                return f"duration('{units.parse_duration(found[1]).total_seconds():f}s')"
        return found[0]

    return _DURATION_OR_STRING.sub(rewritten, text)


def _with_whole_strings(value: Any) -> Any:
    """Wraps the strings that the library would otherwise cut off at their first NUL."""
    if isinstance(value, dict):
        if any("\0" in key for key in value):
            raise ExpressionError("a key contains a NUL character")
        return {key: _with_whole_strings(item) for key, item in value.items()}
    if isinstance(value, list):
        return list(map(_with_whole_strings, value))
    return StringValue(value=value) if isinstance(value, str) and "\0" in value else value


@lru_cache
def _probe(function: str) -> cel.Expression:
    """Returns a call that fails if the literal, which is passed as `user`, is invalid."""
    receiver = "''." if function == "matches" else ""
    return _environment("service").compile(f"{receiver}{function}(user)")


@lru_cache(256)
def _environment(kind: str) -> cel.Env:
    overload = cel.Overload("quantity", cel.Type.INT, [cel.Type.STRING], impl=units.parse_bytes)
    return cel.NewEnv(
        descriptor_pool=documents.pool(),
        variables=_variables(kind),
        extensions=[ext_strings.ExtStrings()],
        functions=[cel.FunctionDecl("quantity", [overload])],
    )


@lru_cache(256)
def _variables(kind: str) -> Mapping[str, cel.Type]:
    types = cel.Type
    whole = types.Map(types.STRING, types.DYN)
    if kind == LOGIN_RULE:
        return {"claims": whole}
    if kind in BUILT_IN_KINDS:
        whole = types(documents.type_name(BUILT_IN_KINDS[kind]))
    own = kind.replace("-", "_")
    variables = {
        "role": types.STRING,  # A kind of this name had the variable first, and keeps it.
        **({} if own in _TYPE_NAMES else {own: whole}),
        "object": whole,
        "before": whole,
        "creates": types.BOOL,
        "user": types.STRING,
        "owner": types.STRING,
        "params": types.List(types.STRING),
    }
    if kind == "service":
        variables["containers"] = types.List(types(documents.type_name(Sidecar)))
    return variables


def _compile_problem(text: str, kind: str, error: RuntimeError) -> str:
    """Returns the library's first error, with a hint for the common mistakes."""
    code, problem = _STRING.sub("''", text), _line(error)
    if "{{" in code or "{%" in code:
        return "is a Jinja template; write a CEL expression without {{ }}"
    if "recursion limit" in problem:
        return "is nested too deeply"
    place = re.match(r"ERROR: <input>:(\d+):(\d+): (.*)", problem)
    if place is None:
        return problem
    line, column, problem = place.groups()
    where = f"column {column}" if line == "1" else f"line {line}, column {column}"
    problem = re.sub(r" \(in container ''\)", "", problem)
    if field := re.match(r"undefined field '(\w+)' not found in struct '([\w.]+)'", problem):
        known = documents.pool().FindMessageTypeByName(field[2]).fields_by_name
        close = get_close_matches(field[1], list(known), n=1)
        problem = f"unknown field {field[1]}" + (f"; did you mean {close[0]}?" if close else "")
    elif word := next((each for each in re.findall(r"\w+", code) if each in _JINJA_WORDS), ""):
        problem = f"CEL has no word {word}; write {_JINJA_WORDS[word]}"
    elif name := re.match(r"undeclared reference to '(\w+)", problem):
        variables = ", ".join(sorted(_variables(kind), key=lambda each: each == "role"))
        problem = f"unknown variable or function {name[1]}; a {kind} has {variables}"
    elif call := re.match(r"found no matching overload for '(.*)' applied to '(.*)'", problem):
        problem = f"{call[1].strip('_@')} cannot be applied to {call[2]}"
        if call[2] in ("(double, int)", "(int, double)"):
            problem += "; write a decimal number such as cpus with a point: 1.0"
    return f"{where}: {problem.replace(f'{documents.PACKAGE}.', '')}"


def _runtime_problem(result: object) -> str:
    if not isinstance(result, str) or not re.match(r"[A-Z_]+: ", result):
        return "its result is neither true nor false"
    if key := re.search(r'Key not found in map : "?(.{1,60}?)"?$', _line(result)):
        return f"there is no key {key[1]!r}; test for it first, with {key[1]!r} in the map"
    return _line(result)


def _line(error: object) -> str:
    """Returns the first line of a library error, without its status code."""
    line = re.sub(r"^[A-Z_]+: | \[[A-Z_]+\]$", "", str(error).partition("\n")[0])
    return "".join(each for each in line if each.isprintable())[:200]
