"""Operates and breaks a cluster, and reads what a mail server and an HTTP server receive.

The tests share one cluster and run in order. m3 has the portable runtime. The delay is a fifth of
the default, so that even a short disturbance would be sent, and a problem ends after a minute.
"""

import re
from contextlib import ExitStack, contextmanager

import pytest

from tests.harness import receivers
from tests.harness.cluster import Cluster
from tests.harness.receivers import HTTP_PORT, MAIL_PORT, PROXY_PORT, TOKEN
from tests.harness.waiting import wait_until

pytestmark = [
    pytest.mark.fleet,
    pytest.mark.filterwarnings("ignore:Session.login_data:DeprecationWarning"),  # It is aiosmtpd's.
]

CLUSTER = Cluster(
    name="notify",
    other_releases={"m3": "foreign"},
    variables={"warren_cluster_node_down_after": "15s"},
    groups={"warren_edges": ("m1", "m2", "m3")},
)
SETTINGS = {
    "channels": [{"secret": "chat"}, {"secret": "mail", "severity": "critical"}],
    "heartbeat_secret": "uptime",
    "delay": "6s",
}
TRUST = """
for file in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt; do
  [ ! -e $file ] || cat /usr/local/share/ca-certificates/receivers.crt >> $file
done
"""
SECONDS = 240
NOT_ABOUT_DISKS = "(?!warning: manager .* storage is slow|resolved: manager )"
"""Leaves out what a busy test machine causes. That warning can end during a later test."""


@pytest.fixture(scope="module")
def servers():
    with ExitStack() as stack:
        stack.enter_context(CLUSTER.installed())
        web = stack.enter_context(receivers.http_receiver(CLUSTER.gateway, HTTP_PORT, tls=True))
        mail = stack.enter_context(receivers.mail_receiver(CLUSTER.gateway, MAIL_PORT))
        for host in CLUSTER.hosts:
            path = CLUSTER.root(host) / "usr/local/share/ca-certificates/receivers.crt"
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(receivers.authority())
            CLUSTER.ssh(host, TRUST)
        yield web, mail


@pytest.fixture
def web(servers):
    for each in servers:
        each.received.clear()
    return servers[0]


def lines(web, pattern=NOT_ABOUT_DISKS):
    """Returns the matching lines of all messages."""
    found = (line for each in web.under() for line in each.body.splitlines())
    return [line for line in found if re.match(pattern, line)]


def wait_for_line(web, pattern):
    wait_until(lambda: lines(web, pattern), seconds=SECONDS)


def wait_for_heartbeat(web):
    """Waits until the leader has looked at the problems once more."""
    before = len(web.under("up"))
    wait_until(lambda: len(web.under("up")) > before, seconds=SECONDS)


@contextmanager
def default_delay():
    CLUSTER.run_module("warren_cluster", notifications={**SETTINGS, "delay": "30s"})
    try:
        yield
    finally:
        CLUSTER.run_module("warren_cluster", notifications=SETTINGS)


def leader():
    return CLUSTER.warren_json("cluster", "info")["leader"]


def hello(name, tag=1, **more):
    return {"name": name, "image": f"{CLUSTER.registry}/hello:{tag}", **more}


def test_init_sets_up_a_channel_and_tests_it(web):
    init = ("init", "--inventory", CLUSTER.inventory, "--notify", web.url("jsons"))

    printed = CLUSTER.warren(*init)

    assert "notify: test message" in [each.title for each in web.under()]
    assert TOKEN not in printed + (CLUSTER.inventory / "group_vars/all.yml").read_text()
    CLUSTER.warren("notification", "rm", "notifications")


def test_site_sets_up_the_receivers_once_and_not_in_check_mode(web, servers):
    mail = servers[1].mail_url()
    urls = {"chat": web.url("jsons"), "mail": mail, "uptime": web.url("https", "up")}
    CLUSTER.set_variables({"warren_notifications": SETTINGS, "warren_notification_urls": urls})
    checked = CLUSTER.play("site.yml", "--tags=cluster", "--check", "--diff")
    assert CLUSTER.warren_json("notification", "ls") == []

    applied = CLUSTER.play("site.yml", "--tags=cluster", "--diff", "-v")
    again = CLUSTER.play("site.yml", "--tags=cluster")
    for secret in "chat", "mail":
        CLUSTER.warren("notification", "test", secret)

    assert ["changed=1" in each for each in (checked, applied, again)] == [True, True, False]
    assert TOKEN not in checked + applied
    assert "notify: test message" in [each.title for each in web.under()]
    assert [each.title for each in servers[1].received] == ["notify: test message"]
    wait_until(lambda: web.under("up"), seconds=SECONDS)


def test_deployments_and_upgrades_send_nothing(web):
    route = {"host": "web.example", "tls": "off"}
    site = {"replicas": 2, "ports": [{"target": 8080}], "routes": [route]}
    database = hello("db", mounts=[{"source": "data", "target": "/data"}])
    CLUSTER.run_module(
        "warren_apply",
        volumes=[{"name": "data"}],
        services=[database, hello("web", depends_on=["db"], **site)],
        wait=True,
    )
    CLUSTER.deploy(hello("web", 2, **site), {**database, **hello("db", 2)})
    started = "systemctl show -P MainPID warren-manager"
    before = [CLUSTER.ssh(host, started) for host in CLUSTER.hosts]
    CLUSTER.set_variables({"warren_agent_config": {"log_level": "debug"}})
    with default_delay():  # A restart is silent only because it is short, which takes a free core.
        CLUSTER.play("upgrade.yml")
        wait_for_heartbeat(web)
    after = [CLUSTER.ssh(host, started) for host in CLUSTER.hosts]
    CLUSTER.play("upgrade-os.yml", "--limit=m1,m2", upgrade_os_reboot="always")
    wait_for_heartbeat(web)

    assert all(one != other for one, other in zip(before, after, strict=True))
    assert lines(web) == []


def test_a_crash_loop_sends_one_message_and_one_more_when_it_is_fixed(web, servers):
    script = "busybox sleep 4; echo '@channel hunter2'; exit 1"
    crashing = hello("crasher", command=["/bin/busybox", "sh", "-c", script])
    CLUSTER.run_module("warren_apply", services=[crashing], wait=False)
    wait_for_line(web, "critical: service crasher")
    wait_for_heartbeat(web)
    assert "crasher" in CLUSTER.warren("problems", succeeds=False)

    CLUSTER.deploy(hello("crasher", command=["/bin/busybox", "sleep", "1d"]))
    wait_for_line(web, "resolved: service crasher")

    assert [line.split(":")[0] for line in lines(web)] == ["critical", "resolved"]
    assert "hunter2" not in str(web.received)
    wait_until(lambda: len(servers[1].received) == 2, seconds=SECONDS)


def test_the_leader_loses_power_and_its_successor_reports_it_with_its_services(web):
    lost = leader()
    placement = {"constraints": [f"node.name == {lost}"]}
    names = [f"pinned-{number}" for number in range(5)]
    CLUSTER.deploy(*(hello(name, placement=placement) for name in names))

    CLUSTER.fleet("kill", lost)
    wait_for_line(web, f"critical: manager {lost}: unreachable")
    wait_for_line(web, f"critical: node {lost}: down")
    for name in names:
        wait_for_line(web, f"critical: service {name}")
    CLUSTER.boot(lost)
    wait_for_line(web, f"resolved: node {lost}")
    wait_until(lambda: len(lines(web, "resolved: service pinned")) == 5, seconds=SECONDS)

    assert len(lines(web, "critical: service pinned")) == 5
    assert len(lines(web, f"critical: node {lost}")) == 1


def test_a_portable_manager_without_a_quorum_reports_it(web, servers):
    for host in "m1", "m2":
        CLUSTER.ssh(host, "systemctl stop warren-manager")
    wait_for_line(web, "critical: manager m3: changes are not possible: no leader")
    wait_until(lambda: "manager m3" in str(servers[1].received), seconds=SECONDS)
    problems = CLUSTER.warren("problems", succeeds=False)

    for host in "m1", "m2":
        CLUSTER.ssh(host, "systemctl start warren-manager")

    assert "changes are not possible" in problems
    wait_for_line(web, "resolved: manager m3")
    wait_for_heartbeat(web)


def test_the_manager_uses_its_proxy(web):
    drop_in = "/run/systemd/system/warren-manager.service.d"
    with receivers.http_receiver(CLUSTER.gateway, PROXY_PORT) as proxy:
        for host in CLUSTER.hosts:
            CLUSTER.ssh(
                host,
                f"mkdir -p {drop_in} && printf '[Service]\\nEnvironment=HTTPS_PROXY=http://"
                f"{proxy.address}\\n' > {drop_in}/proxy.conf && systemctl daemon-reload && "
                "systemctl restart warren-manager",
            )
        wait_until(lambda: CLUSTER.attempt("warren", "node", "ls").returncode == 0, seconds=SECONDS)
        proxy.received.clear()
        refusal = CLUSTER.warren("notification", "test", "chat", succeeds=False)

    assert "cannot deliver to chat" in refusal
    assert {each.path for each in proxy.received} == {web.address}


def test_the_urls_are_in_no_journal_event_or_audit_trail(servers):
    texts = [CLUSTER.ssh(host, "journalctl --no-pager") for host in CLUSTER.hosts]
    texts += [CLUSTER.warren("audit"), CLUSTER.warren("notification", "ls")]

    assert "warren-manager" in texts[0]
    assert [TOKEN in each for each in texts] == [False] * len(texts)
