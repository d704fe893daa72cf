"""Implements the layout for old versions of nft: like `chains`, but with one rule for each share.

nft 0.9.8 accepts neither a number in a concatenated key (`ranges`) nor a map from an interval to an
address and port (`chains`). Here, the first packet of a connection passes the rules of its frontend
in order until one matches, so its cost grows with the number of endpoints.
"""

from collections.abc import Iterator

from warren.drivers.balancer import nftables_text as text
from warren.drivers.balancer.nftables_chains import ChainsLayout
from warren.drivers.balancer.plan import ANY_PORT, SHARES, Share


class LinearLayout(ChainsLayout):
    """The `linear` layout."""

    name = "linear"

    def declarations(self) -> str:
        # The comment changes the name of the marker set. Without it, a new process would take this
        # table for one with the `chains` layout, and skip the self-test.
        return f"  # layout {self.name}\n{super().declarations()}"

    def statements(self, shares: tuple[Share, ...], *, by_source: bool) -> Iterator[str]:
        for share in shares:
            port = "" if share.port == ANY_PORT else f":{share.port}"
            yield f"{_condition(share, by_source=by_source)}dnat to {share.address}{port}"


def _condition(share: Share, *, by_source: bool) -> str:
    """Returns the match that selects the share, given that no earlier share has matched.

    The source hash is the same in each rule, so a client gets the same endpoint as in the other
    layouts. A random number is drawn again in each rule, so it covers only the remaining shares.
    """
    if share.last == SHARES - 1:
        return ""
    if by_source:
        return f"{text.SOURCE_HASH} <= {share.last} "
    return f"numgen random mod {SHARES - share.first} <= {share.last - share.first} "
