"""Provides persistent mappings, which never change in place and are cheap to copy with a change.

A small mapping is a plain dict that is copied in full. From `LARGE` keys on, it is a `BucketMap`: a
checksum that is stable across processes spreads the keys over rows of buckets, and a change copies
one bucket and its row. A state with 100,000 tasks therefore applies a command as fast as one with
100, and two states can be compared quickly. Use a `Draft` for many changes at once; it copies each
bucket only once.
"""

from collections.abc import Callable, ItemsView, Iterable, Iterator, Mapping, ValuesView
from itertools import chain
from typing import Generic, TypeVar, overload
from zlib import crc32

V = TypeVar("V")
D = TypeVar("D")

LARGE = 512
_ROWS = 32
"""The number of rows, which is also the number of buckets in each row."""
_BUCKET_COUNT = _ROWS * _ROWS

_Rows = tuple[tuple[dict[str, V], ...], ...]


class BucketMap(Mapping[str, V]):
    """A large persistent mapping, created by `put`. It equals any mapping with the same items."""

    __slots__ = ("_count", "_rows")

    def __init__(self, rows: "_Rows[V]", count: int) -> None:
        self._rows = rows
        self._count = count

    def __getitem__(self, key: str) -> V:
        return self._bucket(key)[key]

    @overload
    def get(self, key: str, /) -> V | None: ...
    @overload
    def get(self, key: str, /, default: V | D) -> V | D: ...
    def get(self, key: str, /, default: V | D | None = None) -> V | D | None:
        """Returns the value or `default`, without the cost of raising KeyError."""
        return self._bucket(key).get(key, default)

    def __iter__(self) -> Iterator[str]:
        for bucket in self.buckets():
            yield from bucket

    def __len__(self) -> int:
        return self._count

    def __contains__(self, key: object) -> bool:
        return isinstance(key, str) and key in self._bucket(key)

    def values(self) -> ValuesView[V]:
        """Returns the values without a lookup for each key, because all tasks are iterated
        often.
        """
        return _Values(self)

    def items(self) -> ItemsView[str, V]:
        """Returns the items without a lookup for each key."""
        return _Items(self)

    def buckets(self) -> Iterator[Mapping[str, V]]:
        """Returns an iterator over all buckets."""
        return chain.from_iterable(self._rows)

    def __repr__(self) -> str:
        return repr(dict(self))

    def ordered(self) -> Iterator[tuple[str, V]]:
        """Yields all items in a deterministic order; see the function `ordered`."""
        for bucket in self.buckets():
            yield from sorted(bucket.items(), key=_key)

    def put(self, key: str, value: V) -> "BucketMap[V]":
        """Returns a copy with `key` set."""
        place = _bucket_number(key)
        before = self._rows[place // _ROWS][place % _ROWS]
        return self._with(place, {**before, key: value}, key not in before)

    def without(self, key: str) -> "BucketMap[V]":
        """Returns a copy without `key`."""
        place = _bucket_number(key)
        before = self._rows[place // _ROWS][place % _ROWS]
        if key not in before:
            return self
        return self._with(place, {k: v for k, v in before.items() if k != key}, -1)

    def updated(self, changes: Mapping[str, V | None]) -> "BucketMap[V]":
        """Returns a copy with the changes applied. A value of None deletes its key."""
        count = self._count
        copies: dict[int, dict[str, V]] = {}
        for key, value in changes.items():
            place = crc32(key.encode()) % _BUCKET_COUNT  # This inlines `_place` to save a call.
            bucket = copies.get(place)
            if bucket is None:
                copies[place] = bucket = self._rows[place // _ROWS][place % _ROWS].copy()
            count -= len(bucket)
            if value is None:
                bucket.pop(key, None)
            else:
                bucket[key] = value
            count += len(bucket)
        opened: dict[int, list[dict[str, V]]] = {}
        for place, bucket in copies.items():
            number = place // _ROWS
            if number not in opened:
                opened[number] = list(self._rows[number])
            opened[number][place % _ROWS] = bucket
        rows = list(self._rows)
        for number, row in opened.items():
            rows[number] = tuple(row)
        return BucketMap(tuple(rows), count)

    def changes(self, after: "BucketMap[V]") -> Iterator[tuple[str, V | None, V | None]]:
        """Yields the differences to `after`; see the function `changes`."""
        for row, other_row in zip(self._rows, after._rows, strict=True):
            if row is other_row:
                continue
            for one, other in zip(row, other_row, strict=True):
                if one is other:
                    continue
                for key, value in other.items():  # This inlines `_changes`, as buckets are tiny.
                    old = one.get(key)
                    if old is not value:
                        yield key, old, value
                for key, old in one.items():
                    if key not in other:
                        yield key, old, None

    def _bucket(self, key: str) -> dict[str, V]:
        place = crc32(key.encode())  # This inlines `_place` to save a call.
        return self._rows[place // _ROWS % _ROWS][place % _ROWS]

    def _with(self, place: int, bucket: dict[str, V], change: int) -> "BucketMap[V]":
        rows = list(self._rows)
        row = list(rows[place // _ROWS])
        row[place % _ROWS] = bucket
        rows[place // _ROWS] = tuple(row)
        return BucketMap(tuple(rows), self._count + change)


class _Values(ValuesView[V]):
    def __init__(self, mapping: BucketMap[V]) -> None:
        super().__init__(mapping)
        self._map = mapping

    def __iter__(self) -> Iterator[V]:
        return chain.from_iterable(part.values() for part in self._map.buckets())


class _Items(ItemsView[str, V]):
    def __init__(self, mapping: BucketMap[V]) -> None:
        super().__init__(mapping)
        self._map = mapping

    def __iter__(self) -> Iterator[tuple[str, V]]:
        return chain.from_iterable(part.items() for part in self._map.buckets())


def put(mapping: Mapping[str, V], key: str, value: V) -> Mapping[str, V]:
    """Returns a copy of `mapping` with `key` set."""
    if isinstance(mapping, BucketMap):
        return mapping.put(key, value)
    if len(mapping) < LARGE:
        return {**mapping, key: value}
    return bucketed(mapping).put(key, value)


def without(mapping: Mapping[str, V], key: str) -> Mapping[str, V]:
    """Returns a copy of `mapping` without `key`."""
    if isinstance(mapping, BucketMap):
        return mapping.without(key)
    if key not in mapping:
        return mapping
    return {k: v for k, v in mapping.items() if k != key}


def updated(mapping: Mapping[str, V], changes: Mapping[str, V | None]) -> Mapping[str, V]:
    """Returns a copy of `mapping` with the changes applied. A value of None deletes its key."""
    if not changes:
        return mapping
    if len(changes) == 1:
        ((key, value),) = changes.items()
        return without(mapping, key) if value is None else put(mapping, key, value)
    if isinstance(mapping, BucketMap):
        return mapping.updated(changes)
    result = dict(mapping)
    for key, value in changes.items():
        if value is None:
            result.pop(key, None)
        else:
            result[key] = value
    return bucketed_if_large(result)


class Draft(Generic[V]):
    """A private, mutable set of changes on top of a mapping. Reads include the changes."""

    __slots__ = ("_before", "_changes")

    def __init__(self, before: Mapping[str, V]) -> None:
        self._before = before
        self._changes: dict[str, V | None] = {}

    def get(self, key: str) -> V | None:
        """Returns the current value for `key`, or None."""
        changes = self._changes
        return changes[key] if key in changes else self._before.get(key)

    def put(self, key: str, value: V | None) -> None:
        """Sets `key`, or deletes it if `value` is None."""
        self._changes[key] = value

    def mapping(self) -> Mapping[str, V]:
        """Returns the mapping with all changes applied."""
        return updated(self._before, self._changes)


def changes(
    before: Mapping[str, V], after: Mapping[str, V]
) -> Iterator[tuple[str, V | None, V | None]]:
    """Yields (key, old, new) for each value that was added, removed, or replaced by another object.

    If `after` was derived from a large `before`, only the changed buckets are compared.
    """
    if before is after:
        return iter(())
    if isinstance(before, BucketMap) and isinstance(after, BucketMap):
        return before.changes(after)
    return _changes(before, after)


def changed_keys(before: Mapping[str, V], after: Mapping[str, V]) -> Iterator[str]:
    """Yields the keys of `changes`."""
    return (key for key, _, _ in changes(before, after))


def _changes(
    before: Mapping[str, V], after: Mapping[str, V]
) -> Iterator[tuple[str, V | None, V | None]]:
    for key, value in after.items():
        old = before.get(key)
        if old is not value:
            yield key, old, value
    for key, old in before.items():
        if key not in after:
            yield key, old, None


def regrouped(
    groups: Mapping[str, frozenset[str]],
    changed: Iterable[tuple[str, V | None, V | None]],
    groups_of: Callable[[V], Iterable[str]],
) -> Mapping[str, frozenset[str]]:
    """Updates an index, which has the keys of another mapping by group, with its `changes`."""
    found: dict[str, frozenset[str]] = {}
    for key, old, new in changed:
        before = () if old is None else tuple(groups_of(old))
        after = () if new is None else tuple(groups_of(new))
        for group in set(before) ^ set(after) if before != after else ():
            found[group] = found.get(group, groups.get(group, frozenset())) ^ {key}
    if not found:
        return groups
    return updated(groups, {group: keys or None for group, keys in found.items()})


def bucketed_if_large(mapping: Mapping[str, V]) -> Mapping[str, V]:
    """Returns the same items, as a `BucketMap` if there are at least `LARGE` of them."""
    if len(mapping) < LARGE or isinstance(mapping, BucketMap):
        return mapping
    return bucketed(mapping)


def bucketed(mapping: Mapping[str, V]) -> BucketMap[V]:
    """Returns the same items as a `BucketMap`."""
    rows: _Rows[V] = tuple(tuple({} for _ in range(_ROWS)) for _ in range(_ROWS))
    for key, value in mapping.items():
        place = _bucket_number(key)
        rows[place // _ROWS][place % _ROWS][key] = value
    return BucketMap(rows, len(mapping))


def ordered(mapping: Mapping[str, V]) -> Iterator[tuple[str, V]]:
    """Yields the items in an order that depends only on the keys, without one large sort.

    Sorting a large mapping would hold the GIL and block every other thread.
    """
    if isinstance(mapping, BucketMap):
        return mapping.ordered()
    return iter(sorted(mapping.items(), key=lambda item: (_bucket_number(item[0]), item[0])))


def _key(item: tuple[str, object]) -> str:
    return item[0]


def _bucket_number(key: str) -> int:
    return crc32(key.encode()) % _BUCKET_COUNT
