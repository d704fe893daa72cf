"""A custom scheduler that prefers nodes with cheap power, and avoids those on battery."""

import logging
from datetime import timedelta

from warren import sdk


def cheap_power(cluster: sdk.Cluster) -> sdk.Ranking:
    """Ranks the nodes by their labels. A real scheduler would ask the power supplier."""
    prices = {node.name: float(node.labels.get("price", 50)) for node in cluster.nodes}
    on_battery = [node.name for node in cluster.nodes if node.labels.get("power") == "battery"]
    return sdk.Ranking(
        scores={name: 100 - price for name, price in prices.items()},
        exclude=dict.fromkeys(on_battery, "on battery"),
    )


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    sdk.rank("cheap-power", cheap_power, valid=timedelta(minutes=1))
