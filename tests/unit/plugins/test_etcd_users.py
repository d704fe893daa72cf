"""Tests which etcd users belong to a manager."""

from ansible_collections.warren.core.plugins.modules.warren_etcd_user import is_same_node, user_name


def test_a_user_belongs_to_a_node_by_its_name_or_by_its_key() -> None:
    own = [user_name("shop", "m1", "old key"), user_name("shop", "old-name", "key")]
    others = ["root", "m1.shop", user_name("shop", "m10", "a"), user_name("blog", "m1", "b")]

    found = [each for each in own + others if is_same_node(each, user_name("shop", "m1", "key"))]

    assert found == own


def test_long_names_fit_a_certificate_and_stay_distinct() -> None:
    first, second = (user_name("shop", "m" * 62 + end, end) for end in "12")

    assert len(first) == 64
    assert not is_same_node(first, second)
