"""A machine has hanging lines, an outage and a reboot, under Debian's cron and under a worker."""

import time
from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest

from tests.kit.cluster import wait_for
from tests.kit.crontabs import MINUTE
from tests.kit.mailbox import mailbox
from tests.kit.servers.cron import Machine

pytestmark = [pytest.mark.external, pytest.mark.slow]

HANGING = 17
CRONTAB = (
    "".join(f"* * * * * echo hang >> /tmp/ran; sleep 60{n}\n" for n in range(HANGING))
    + """\
MAILTO=dba@example.org
@reboot echo boot >> /tmp/ran
* * * * * (echo "dump: no connection" >&2; seq 40 >&2; exit 1) | gzip > /tmp/dump.gz
* * * * * test -x /absent && /absent
* * * * * echo tick >> /tmp/ran
MAILTO=""
* * * * * echo unwanted
"""
)


@pytest.fixture
def machine(tmp_path):
    tmp_path.chmod(0o755)
    machine = Machine(tmp_path)
    machine.write("var/spool/cron/crontabs/root", CRONTAB, 0o600)
    return machine


def ran(machine):
    return Counter(machine.path("tmp/ran").read_text().split())


def minutes(machine):
    """Yield the three minutes in which the machine is up. It reboots before the second."""
    machine.write("tmp/ran", "")
    machine.boot()
    machine.write("run/crond.reboot", "")  # it has been up for a while
    yield 1
    machine.boot()
    yield from (2, 3)


def wait_for_minute(machine, number, mails):
    wait_for(lambda: ran(machine)["hang"] >= number * HANGING and ran(machine)["tick"] >= number)
    wait_for(lambda: len(mails()) >= number)


def under_cron(machine):
    for number in minutes(machine):
        with machine.cron(MINUTE + timedelta(minutes=3 * number)):
            wait_for_minute(machine, number, machine.mails)
    return ran(machine), machine.mails()


def let_a_minute_begin(node, jobs):
    """Give the jobs one fire time, so that the test need not wait for real minutes."""
    at = int(time.time()) + 5
    for job in jobs:
        schedule = f"@at {datetime.fromtimestamp(at, UTC).isoformat()}"
        node.request("PATCH", f"/api/v1/jobs/{job}", json={"schedule": schedule, "enabled": True})
    wait_for(lambda: time.time() > at + 1)


def test_a_worker_runs_and_mails_what_cron_does(machine):
    expected, crons_mails = under_cron(machine)
    assert expected == {"hang": 3 * HANGING, "tick": 3, "boot": 1}
    with machine.node() as node, mailbox() as box:
        address = f"smtp://127.0.0.1:{box.port}?to=ops@example.org"
        node.request(
            "POST",
            "/api/v1/channels",
            json={"name": "mail", "address": address, "reports_only": True},
        )
        imported = machine.chronosctl(
            node, "import", "crontab", "--machine", "/", "--host", "web1", "--as-cron"
        )
        assert imported.returncode == 0, imported.stderr
        listed = node.request("GET", "/api/v1/jobs")["jobs"]
        (at_boot,) = (job["id"] for job in listed if job["schedule"] == "@reboot")
        jobs = [job["id"] for job in listed if job["id"] != at_boot]
        node.request("POST", f"/api/v1/jobs/{at_boot}/enable")
        for number in minutes(machine):
            if number == 2:
                let_a_minute_begin(node, jobs)
                let_a_minute_begin(node, jobs)
                time.sleep(10)  # an outage, rather than a restart
            with machine.worker(node):
                let_a_minute_begin(node, jobs)
                wait_for_minute(machine, number, lambda: box.mails)
        runs = node.request("GET", "/api/v1/executions?limit=1000")["executions"]
    statuses = Counter(run["status"] for run in runs)
    assert (ran(machine), statuses["skipped"], statuses["failed"]) == (expected, 2 * len(jobs), 0)
    for (recipients, mail), crons in zip(box.mails, crons_mails, strict=True):
        assert recipients == crons["recipients"]
        text = mail.get_payload(0).get_payload(decode=True).decode().replace("\r", "")
        assert crons["body"].strip() in text
