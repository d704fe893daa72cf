"""Gets, lists and deletes objects of any kind, through the kind's own `Client` methods."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from warren.model import kinds
from warren.model.custom_resources import split_key
from warren.model.declarations import name_of
from warren.model.errors import NotFound
from warren.model.kinds import Kind

if TYPE_CHECKING:
    from warren.client import Client


@dataclass(frozen=True, slots=True, kw_only=True)
class Deleted:
    """The result of a deletion, or of its dry run."""

    changed: bool
    """False if the object does not exist, or its removal has already started."""
    plan: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    removing: bool = False
    """True if the object remains until its controller has finished."""


def get(client: "Client", kind: Kind, name: str, **options: Any) -> Any:
    """Returns the view of an object. Raises NotFound."""
    return getattr(client, f"get_{kind.field}")(*_key(kind, name), **options)


def find(client: "Client", kind: Kind, name: str, **options: Any) -> Any:
    """Returns the view of an object, or None."""
    try:
        return get(client, kind, name, **options)
    except NotFound:
        return None


def list_all(client: "Client", kind: Kind, **options: Any) -> tuple[Any, ...]:
    """Returns the views of all objects of a kind, sorted by name."""
    return tuple(getattr(client, f"list_{kind.section}")(**options))


def delete(client: "Client", kind: Kind, name: str, **options: Any) -> Deleted:
    """Deletes an object. It is not an error if there is none."""
    result = getattr(client, f"delete_{kind.field}")(*_key(kind, name), **options)
    if isinstance(result, bool):
        return Deleted(changed=result)
    return Deleted(
        changed=result.changed,
        plan=getattr(result, "plan", ()),
        warnings=getattr(result, "warnings", ()),
        removing=getattr(result, "removing", False),
    )


def name_in(kind: Kind, view: Any) -> str:
    """Returns the name by which `get` finds the object. A service's route has only an ID."""
    return name_of(kind.spec_of(view)) or view.id


def _key(kind: Kind, name: str) -> tuple[str, ...]:
    return split_key(name) if kind is kinds.CUSTOM_RESOURCE else (name,)
