"""Prints a measured value next to its target, for benchmarks that record nothing."""

from tests.bench.figures import quantity, short


def report(title: str, value: float, most: float | None, unit: str = "") -> None:
    """Prints one line. `most` is the highest value that meets the target, if there is one."""
    line = f"{title:<72} {quantity((short(value),), unit):>18}"
    if most is not None:
        line += f"   target {quantity((most,), unit)}{'   MISSED' if value > most else ''}"
    print(f"\n{line}", end="", flush=True)
