"""Follows the manual from three servers with crontabs to a cluster, and back."""

import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.kit.cluster import wait_for
from tests.kit.features.setup import addresses, new_host, verify_units  # noqa: F401
from tests.kit.mailbox import mailbox

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external, pytest.mark.timeout(900)]

PAGE = Path(__file__).parents[3] / "docs/getting-started/migrate-from-crontab.md"
CRON = """\
import sys, time
while True:
    time.sleep(61 - time.time() % 60)
    with open(sys.argv[1], "a") as file:
        print("cron", int(time.time()), file=file)
"""


def start_cron(host):
    (host.root / "cron.py").write_text(CRON)
    (host.root / "ticks").touch()
    line = rf"* * * * * root echo chronos $(date +\%s) | tee -a {host.root}/ticks"
    (host.root / "etc/crontab").write_text(f"{line}\n* * * * * root ls /missing\n")
    host.add_unit("cron", f"{sys.executable} {host.root}/cron.py {host.root}/ticks")


def ticks(host):
    lines = (host.root / "ticks").read_text().splitlines()
    return [(who, int(at) // 60) for who, at in map(str.split, lines)]


def test_three_servers_leave_cron_and_return_in_twelve_commands(new_host):  # noqa: F811
    section = PAGE.read_text().partition("## Import without")[0]
    init, join, login, adopt, restore = re.findall(r"(?m)^chronos.*", section)
    hosts, typed = {name: new_host() for name in ("web1", "web2", "web3")}, []

    def enter(name, line, stdin="y\n"):
        typed.append(line)
        return hosts[name].output(line, stdin)

    def everywhere(line, *stdin):
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda name: enter(name, line.format(name), *stdin), hosts))

    def wait_for_runs_by(who):
        wait_for(
            lambda: all(ticks(host) and ticks(host)[-1][0] == who for host in hosts.values()), 150
        )

    for host in hosts.values():
        start_cron(host)
    # The servers share one machine, so each needs its own name, ports and root directory.
    output = enter("web1", f"{init.replace('10.0.0.1', '127.0.0.1')} --node-id web1 {addresses()}")
    join = join.replace("NODE_TOKEN", re.search(r"join (node\.\S+)", output)[1])
    for name in ("web2", "web3"):
        enter(name, f"{join} --node-id {name} {addresses()}")
    everywhere(login, (hosts["web1"].root / "var/lib/chronos/admin-password").read_text())
    verify_units(hosts["web2"])
    wait_for_runs_by("cron")
    with mailbox() as box:
        everywhere(
            adopt.replace("mail.example.com:25", f"127.0.0.1:{box.port}") + " --root . --host {}"
        )
        wait_for_runs_by("chronos")
        wait_for(lambda: box.mails, 150)  # the alert about the failing line
        everywhere(restore + " --root . --host {}")
        wait_for_runs_by("cron")
    time.sleep(3)  # in which a doubled run would start
    assert len(typed) <= 12
    assert {recipient for recipients, _ in box.mails for recipient in recipients} == {
        "ops@example.com"
    }
    for host in hosts.values():
        minutes = [minute for _, minute in ticks(host)]
        assert minutes == list(range(minutes[0], minutes[-1] + 1))
