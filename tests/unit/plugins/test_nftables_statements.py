"""Tests that the reader of nft's JSON skips a statement that it cannot interpret."""

import pytest
from ansible_collections.warren.core.plugins.module_utils.firewall import nftables_rules


@pytest.mark.parametrize("statement", [{}, "text"])
def test_the_verdict_after_a_statement_without_a_kind_is_read(statement):
    rule = {"handle": 7, "expr": [statement, {"drop": None}]}

    assert [each.handle for each in nftables_rules._rules(rule, {})] == [7]
