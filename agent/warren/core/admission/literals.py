"""Finds the literals in a rule that probably do not mean what their author has in mind.

They cause warnings and not errors, because an earlier release may have stored the rule.
"""

import re
from collections.abc import Iterator

from warren.core.admission import effective
from warren.core.admission.syntax import Call, Collection, Constant, Node, Select
from warren.model import capabilities


def compared(call: Call) -> Iterator[tuple[Select, str]]:
    """Yields each field that the call compares with a string, and that string."""
    if call.function not in ("_==_", "_!=_", "@in"):
        return
    for field, other in (call.arguments, call.arguments[::-1]):
        items = other.items if isinstance(other, Collection) else (other,)
        if isinstance(field, Select):
            yield from ((field, word) for word in map(_text, items) if word)


def warnings(call: Call) -> Iterator[str]:
    """Yields a warning for each of the call's literals that never matches, or is ambiguous."""
    first, word = call.arguments[0], _text(call.arguments[-1])[:200]
    if call.function == "quantity" and re.fullmatch(r"[0-9.]+m", word):
        yield (
            f"quantity({word!r}) is {word[:-1]} MiB, as in a manifest; for thousandths of a CPU, "
            "write a decimal number such as 0.5"
        )
    if call.function == "startsWith" and _is_image(first) and word:
        full = effective.image(f"{word}x").removesuffix(":latest").removesuffix("x")
        if not any(each.startswith(word) for each in (full, effective.image(f"{word}/x"))):
            yield f"an image from a registry never starts with {word!r}; write {full!r}"
    for field, text in compared(call):
        if field.message.endswith(".Capabilities") and capabilities.name(text) != text:
            yield f"a capability is never {text[:60]!r}; write {capabilities.name(text[:60])!r}"
        elif _is_image(field) and (full := effective.image(text[:200])) != text[:200]:
            yield f"an image from a registry is never {text[:200]!r}; write {full!r}"


def _is_image(node: Node) -> bool:
    return isinstance(node, Select) and node.field == "image" and bool(node.message)


def _text(node: Node) -> str:
    return node.text.decode(errors="replace") if isinstance(node, Constant) else ""
