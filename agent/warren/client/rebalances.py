"""Rebalances tasks in batches and waits for each, for the CLI and the Ansible modules."""

from collections.abc import Callable
from datetime import timedelta

from warren.client import waits
from warren.client.client import Client
from warren.model.views import MoveView, Rebalanced


def rebalance(
    client: Client,
    *,
    budget: int = 0,
    timeout: timedelta,
    on_move: Callable[[MoveView], None] | None = None,
) -> Rebalanced:
    """Moves tasks until the cluster is balanced or `budget` is spent, and returns all moves.

    A `budget` of 0 uses the cluster's setting. Raises ServiceWaitFailed if a moved task is not
    ready within `timeout`; the task that it was to replace keeps running.
    """
    moves: list[MoveView] = []
    response = client.rebalance(budget=budget)
    total = response.budget
    warnings: list[str] = []
    while response.moves:
        warnings += response.warnings
        for move in response.moves:
            moves.append(move)
            if on_move is not None:
                on_move(move)
        for name in dict.fromkeys(move.service for move in response.moves):
            waits.wait_service(client, name, timeout=timeout, stable_for=timedelta())
        if len(moves) >= total:
            break
        response = client.rebalance(budget=total - len(moves))
    return Rebalanced(
        budget=total, moves=tuple(moves), waiting=response.waiting, warnings=tuple(warnings)
    )
