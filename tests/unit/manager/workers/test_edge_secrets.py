"""Tests that only ingress nodes receive the latest versions of the secrets of routes."""

from dataclasses import replace

from warren.core.assignments import assignment
from warren.manager.workers.task_files import BATCH_BYTES, SecretDecryptor, SentFiles
from warren.model.edges import EdgeTable
from warren.model.secrets import FileKey, FileKind, TaskFile
from warren.store.locking import Keyring
from warren.testing.builders import a_node

from tests.unit.manager.api.test_registry_secrets import put, sent_files
from tests.unit.manager.manager_kit import a_cluster_state, a_kit


async def test_an_edge_node_receives_route_secrets_and_their_updates() -> None:
    nodes = [a_node("edge", edge=True), a_node("other", number=2)]
    async with a_kit(a_cluster_state(nodes=nodes)) as kit:
        await put(kit, b"first", name="own")
        await put(kit, b"second", name="own")
        opener = SecretDecryptor(Keyring())
        edge, other = SentFiles(opener, "edge"), SentFiles(opener, "other")
        now = assignment.build(kit.state)

        def with_version(number: int) -> assignment.Assignments:
            table = EdgeTable(secrets={"own": number})
            return replace(now, edges=replace(now.edges, table=table))

        def a_file(number: int, data: bytes) -> TaskFile:
            return TaskFile(key=FileKey(kind=FileKind.SECRET, name="own", number=number), data=data)

        assert sent_files(edge.updates(with_version(1))) == [a_file(1, b"first")]
        assert sent_files(edge.updates(with_version(1))) == []
        assert sent_files(edge.updates(with_version(2))) == [a_file(2, b"second")]
        assert sent_files(other.updates(with_version(2))) == []


async def test_files_share_messages_up_to_a_size() -> None:
    sizes = {"a": BATCH_BYTES + 1, "b": 3000, "c": 3000, "d": BATCH_BYTES - 4000, "e": 3000}
    async with a_kit(a_cluster_state(nodes=[a_node("edge", edge=True)])) as kit:
        for name, size in sizes.items():
            await put(kit, b"x" * size, name=name)
        now = assignment.build(kit.state)
        edges = replace(now.edges, table=EdgeTable(secrets=dict.fromkeys(sizes, 1)))

        messages = SentFiles(SecretDecryptor(Keyring()), "edge").updates(replace(now, edges=edges))

    assert ["".join(f.key.name for f in m.files.files) for m in messages] == ["a", "bc", "de"]
    assert {file.key.name: len(file.data) for file in sent_files(messages)} == sizes
