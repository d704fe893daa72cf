"""The edge node that `make bench-edge` measures."""

from pathlib import Path

from tests.bench import edge_node


def test_all_hosts_lead_to_all_tasks(tmp_path: Path) -> None:
    edge_node.write(tmp_path / "edge", ["a.example", "b.example"], ["127.0.0.1:90", "127.0.0.2:90"])

    configuration = (tmp_path / "edge" / "haproxy.cfg").read_text()

    assert (tmp_path / "edge" / "routes.map").read_text() == (
        "a.example/ web.routes.0\na.example? web.routes.0\n"
        "b.example/ web.routes.1\nb.example? web.routes.1\n"
    )
    assert configuration.count("server t1 127.0.0.1:90 weight 100") == 2
    assert configuration.count("server t2 127.0.0.2:90 weight 100") == 2
