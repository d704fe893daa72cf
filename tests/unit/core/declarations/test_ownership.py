"""Tests which objects a declaration changes or prunes, depending on their owner."""

import pytest
from warren.core.declarations import owners
from warren.model.declarations import Ownership, PrunedObject
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.provenance import ObjectKey, ObjectKind, Provenance
from warren.model.records import replace
from warren.model.secrets import SecretReference
from warren.state.cluster import ClusterState
from warren.testing.builders import a_mount, a_secret, a_service, a_state, a_task, a_volume

SHOP = Ownership(owner="shop", prune=True)
MINE, OTHERS = Provenance(owner="shop"), Provenance(owner="blog")


def key(text: str) -> ObjectKey:
    kind, name = text.split()
    return ObjectKey(kind=ObjectKind(kind), name=name)


def a_shop() -> ClusterState:
    """Returns a state with a secret, a volume, and the services web (owned by shop), blog (another
    owner) and free (no owner).
    """
    uses = {"secrets": (SecretReference(name="db", pinned=1),), "mounts": (a_mount("data"),)}
    services = [
        replace(a_service("web", **uses), provenance=MINE),
        replace(a_service("blog"), provenance=OTHERS),
        a_service("free"),
    ]
    return a_state(
        services=services,
        secrets=[replace(a_secret("db"), provenance=MINE)],
        volumes=[replace(a_volume("data"), provenance=MINE)],
    )


@pytest.mark.parametrize(
    ("ownership", "said"),
    [
        (Ownership(prune=True), "owner: is required with prune"),
        (Ownership(take_over=True), "owner: is required with take_over"),
        (Ownership(owner="a\nb"), "owner: must be one line of at most 100 characters"),
        (Ownership(owner="shop", prune_volumes=True), "prune_volumes: requires prune"),
        (
            SHOP,
            "prune: nothing is declared, so every object that shop owns would be removed: set "
            "allow_empty to confirm",
        ),
    ],
)
def test_invalid_ownership_options_are_rejected(ownership: Ownership, said: str) -> None:
    with pytest.raises(InvalidInput) as refused:
        owners.check(ownership, ())

    assert str(refused.value) == said


def test_an_empty_declaration_is_accepted_with_allow_empty() -> None:
    owners.check(replace(SHOP, allow_empty=True), ())


def test_unowned_objects_are_adopted_and_owned_ones_require_take_over() -> None:
    state, all_three = a_shop(), [key("service web"), key("service free"), key("service blog")]

    with pytest.raises(FailedPrecondition) as refused:
        owners.objects_to_adopt(state, SHOP, all_three)

    assert str(refused.value) == (
        "service blog is owned by blog, not by shop: omit it, or set take_over to transfer "
        "ownership"
    )
    assert owners.objects_to_adopt(state, SHOP, all_three[:2]) == (key("service free"),)
    taken = owners.objects_to_adopt(state, replace(SHOP, take_over=True), all_three)
    assert taken == (key("service free"), key("service blog"))
    assert owners.objects_to_adopt(state, Ownership(), all_three) == ()


def test_only_the_owners_objects_are_undeclared() -> None:
    found = owners.undeclared(a_shop(), "shop", {key("secret db")})

    assert found == (key("service web"), key("volume data"))


def test_objects_in_use_wait_or_stay_and_volumes_keep_their_data() -> None:
    state = a_shop()
    web = state.services["web"]
    mounted = a_task(spec=web.spec)
    leaving = {**state.services, "web": replace(web, removing=True)}
    left = replace(state, services=leaving, tasks={mounted.id: mounted})
    both = replace(SHOP, prune_volumes=True)

    def pruned(of: ClusterState, text: str, ownership: Ownership = both) -> PrunedObject:
        return replace(owners.plan_prune(of, key(text), ownership), version=0)

    db, data = key("secret db"), key("volume data")
    assert [pruned(state, "secret db"), pruned(state, "volume data")] == [
        PrunedObject(key=db, stays="secret db is used by service web"),
        PrunedObject(key=data, stays="volume data is used by service web"),
    ]
    assert [pruned(left, "secret db"), pruned(left, "volume data")] == [
        PrunedObject(key=db, later=True),
        PrunedObject(key=data, later=True),
    ]
    assert pruned(replace(state, services={}), "volume data") == PrunedObject(key=data)
    assert pruned(left, "volume data", SHOP) == PrunedObject(
        key=data,
        stays="it holds data; set prune_volumes to remove it with its data",
    )
