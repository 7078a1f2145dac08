"""A month in the life of a server, in eleven minutes, with Debian's cron and with Chronos.

Two servers run side by side on the real clock. One keeps cron, and the other is adopted with
`cron adopt --follow`. Both get the events of a period, and then the next minute is compared.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest

from tests.kit.cluster import wait_for
from tests.kit.cron_cases import without_added_variables
from tests.kit.servers import systemd
from tests.kit.servers.cron import OBSERVE, read_mail, read_record
from tests.kit.servers.cron_server import CronServer, cron_server, minute_of

pytestmark = [
    *(pytest.mark.cluster, pytest.mark.slow, pytest.mark.external),
    pytest.mark.timeout(2400),
]

NOTICE_S = 10
"""The least time between the last event of a period and the minute that is compared."""
EARLIEST_S, LATEST_S = 6, 45
"""The seconds of that minute between which the test waits for its commands, mails and alarms."""
CRON_RUNNING, CRONTAB_PROBLEM = "cron_running", "crontab_problem"


def line(label, user="", schedule="* * * * *", then="exit"):
    """Return a crontab line. Without a second command, the shell would replace itself."""
    return f"{schedule} {user} {OBSERVE} {label}; {then}\n"


def write_first_crontabs(server):
    server.machine.output("sed -i 's/^17/*/' /etc/crontab")  # every minute is an hour
    server.machine.output("cat >> /etc/crontab", line("system", "www-data", then="true"))
    site = line("even", "root", "*/2 * * * *") + line("odd", "root", "1-59/2 * * * *")
    server.write("/etc/cron.d/site", site + line("boot", "root", "@reboot"))
    server.write("/etc/cron.allow", "alice\n")
    server.install_crontab("alice", line("report", then="echo 3 orders"))
    server.install_crontab("root", line("backup", then=r"date +\%F > /dev/null%first%50\%"))


def adopt(server):
    if server.has_chronos:
        server.machine.output("chronosctl cron adopt --follow --yes")


def install_shop(server, version):
    crontab = f"MAILTO=shop@example.org,ops@example.org\nVERSION={version}\n"
    crontab += line("shop", "daemon", then=f"test -x /usr/bin/shop && shop --format {version}")
    files = {
        "/etc/cron.d/shop": crontab + (line("shop-index", "root") if version > 1 else ""),
        "/usr/bin/shop": "#!/bin/sh\necho 'no database' >&2; exit 1\n",
    }
    server.install_package("shop", version, files)


def add_packages_and_lines(server):
    install_shop(server, 1)
    script = f"#!/bin/sh\n{OBSERVE} rotate\necho rotated\n"
    server.install_package("rotate", 1, {"/etc/cron.hourly/rotate": script})
    server.edit_crontab("alice", f"$a {line('sync')}")
    server.edit_crontab("alice", f"$a {line('alice-boot', schedule='@reboot')}")
    server.edit_crontab("root", f'$a MAILTO=""\\nPATH=/bin\\n{line("quiet", then="echo unwanted")}')
    refused = server.crontab("bob", "-", line("bob"))
    assert "not allowed" in refused.stdout


def upgrade_edit_and_make_mistakes(server):
    install_shop(server, 2)
    server.edit_crontab("alice", "/sync/s/^/#/")
    server.edit_crontab("root", "/backup/s/^[*]/0-59/")
    server.write("/etc/cron.d/mode", line("mode", "root"), mode=0o664)
    server.write("/etc/cron.d/owner", line("owner", "root"), owner="alice")
    server.write("/etc/cron.d/name.cron", line("name", "root"))
    typo = line("beside-typo", "root") + line("typo", "root", "61 * * * *")
    server.write("/etc/cron.d/typo", typo)


def correct_mistakes_and_start_cron(server):
    server.machine.output("""
        cd /etc/cron.d
        chmod 644 mode; rm owner; mv name.cron name; sed -i 's/^61/*/' typo
        dpkg --remove shop rotate
        systemctl enable --now cron
    """)
    server.edit_crontab("alice", "/sync/s/^#//")


def stop_cron(server):
    if server.has_chronos:
        server.machine.output("systemctl disable --now cron")


def purge_delete_and_stop_cron(server):
    server.machine.output("dpkg --purge shop rotate; cd /etc/cron.d; rm mode typo")
    server.edit_crontab("root", "/quiet/d")
    server.edit_crontab("alice", "s/3 orders/4 orders from Köln/")
    stop_cron(server)


def stop_the_cluster(server):
    if server.has_chronos:
        server.machine.output("systemctl stop chronos")
    server.machine.output("rm /etc/cron.d/name")
    server.edit_crontab("alice", f"$a {line('meanwhile')}")


def start_the_cluster(server):
    if server.has_chronos:
        # A new leader starts the runs of the last 10 s in any case, so the outage is longer.
        time.sleep(max(0, 15 - time.time() % 60))
        server.machine.output("systemctl start chronos")
        wait_for_worker(server)


def wait_for_worker(server):
    """Wait until the worker runs a command, and so is connected to a node that is ready."""
    job = '{"name": "ping", "schedule": "@yearly", "host": "web1", "command": "true"}'
    script = "chronosctl apply -f - && chronosctl job run ping --wait 60s"
    wait_for(lambda: server.machine.run(script, job).returncode == 0, what="the worker's return")


def reboot(server):
    server.machine.reboot()
    if server.has_chronos:
        wait_for_worker(server)


def start_cron_and_reboot(server):
    server.machine.output("systemctl enable --now cron")
    time.sleep(3)  # cron would now repeat the @reboot lines
    reboot(server)


def stop_cron_and_delete_a_crontab(server):
    stop_cron(server)
    server.machine.output("crontab -r")


def restore(server):
    if server.has_chronos:
        server.machine.output("chronosctl cron restore --yes")
    server.edit_crontab("alice", f"$a {line('afterwards')}")


@dataclass(frozen=True)
class Period:
    """Some events, and what must follow from them. Labels are separated by spaces.

    Attributes:
        labels: the lines that cron runs, besides those that it runs all month.
        runner: what runs the lines on the adopted server.
        only_chronos: the lines that Chronos runs and cron does not.
        only_cron: the lines that cron runs and Chronos does not.
        boots: how often the servers have been rebooted so far.
        alarms: the alarms about crontabs, or None if there is no node to report them.
    """

    events: Callable[[CronServer], None]
    labels: str
    runner: str = "Chronos"
    only_chronos: str = ""
    only_cron: str = ""
    boots: int = 0
    alarms: tuple[str, ...] | None = ()

    def __str__(self):
        return self.events.__name__

    def labels_under_cron(self, minute):
        return sorted(["system", "report", "odd" if minute % 2 else "even", *self.labels.split()])

    def labels_when_adopted(self, minute):
        labels = [*self.labels_under_cron(minute), *self.only_chronos.split()]
        return sorted(label for label in labels if label not in self.only_cron.split())


MONTH = (
    Period(adopt, "backup"),
    Period(add_packages_and_lines, "backup shop rotate sync quiet"),
    # Difference: Debian's cron ignores the whole file that has a typo.
    Period(
        upgrade_edit_and_make_mistakes,
        "backup shop shop-index rotate quiet",
        only_chronos="beside-typo",
        alarms=(CRONTAB_PROBLEM,),
    ),
    # A removed package leaves its configuration files, so its lines still run.
    Period(
        correct_mistakes_and_start_cron,
        "backup shop shop-index rotate sync quiet mode name typo beside-typo",
        runner="cron",
        alarms=(CRON_RUNNING,),
    ),
    Period(purge_delete_and_stop_cron, "backup sync name"),
    # Difference: the lines run when the cluster is back, except for the one that is new to it.
    Period(stop_the_cluster, "backup sync meanwhile", only_cron="meanwhile", alarms=None),
    Period(start_the_cluster, "backup sync meanwhile"),
    Period(reboot, "backup sync meanwhile", boots=1),
    Period(
        start_cron_and_reboot,
        "backup sync meanwhile",
        runner="cron",
        boots=2,
        alarms=(CRON_RUNNING,),
    ),
    Period(stop_cron_and_delete_a_crontab, "sync meanwhile", boots=2),
    Period(restore, "sync meanwhile afterwards", runner="cron", boots=2),
)
BOOT_LABELS = ("boot", "alice-boot")
each_period = pytest.mark.parametrize("period", MONTH, ids=str)


@dataclass(frozen=True)
class Outcome:
    """The minute that followed a period's events, and the state of the servers in it."""

    minute: int
    alarms: tuple[str, ...] | None
    boot_runs: list[Counter]


@dataclass(frozen=True)
class Results:
    plain: CronServer
    adopted: CronServer
    outcomes: dict[Period, Outcome]
    jobs: list[dict]
    """The jobs of the adopted server at the end."""


def labels(server, minute):
    return sorted(each.stem for each in server.records(minute) if each.stem not in BOOT_LABELS)


def boot_runs(server):
    return Counter(record.stem for record in server.records() if record.stem in BOOT_LABELS)


def alarms(server):
    codes = {alarm["code"] for alarm in server.query("cluster status").get("alarm_details", [])}
    return tuple(sorted(codes & {CRON_RUNNING, CRONTAB_PROBLEM}))


def live_through(period, plain, adopted):
    """Give both servers a period's events, and wait for the commands of the next minute."""
    with ThreadPoolExecutor() as threads:
        list(threads.map(period.events, (plain, adopted)))
    minute = int((time.time() + NOTICE_S) // 60) + 1
    time.sleep(minute * 60 + EARLIEST_S - time.time())

    def wait_until(condition):
        while not condition() and time.time() < minute * 60 + LATEST_S:
            time.sleep(1)

    wait_until(lambda: len(labels(plain, minute)) >= len(period.labels_under_cron(minute)))
    raised = None
    if period.alarms is not None:
        wait_until(lambda: len(labels(adopted, minute)) >= len(period.labels_when_adopted(minute)))
        wait_until(lambda: len(adopted.mails(minute)) >= len(plain.mails(minute)))
        wait_until(lambda: alarms(adopted) == period.alarms)
        raised = alarms(adopted)
    return Outcome(minute, raised, [boot_runs(plain), boot_runs(adopted)])


@pytest.fixture(scope="module")
def month(tmp_path_factory):
    systemd.require_containers()
    folder = tmp_path_factory.mktemp("month")
    binds, wheel = systemd.prepare_installation(folder)
    with (
        cron_server(folder / "plain", {}) as plain,
        cron_server(folder / "adopted", binds) as other,
    ):
        other.install_chronos(wheel)
        for server in (plain, other):
            write_first_crontabs(server)
        outcomes = {period: live_through(period, plain, other) for period in MONTH}
        jobs = other.query("job list --tag source:crontab")
    return Results(plain, other, outcomes, jobs)


def observations(server, minute):
    records = (record for record in server.records(minute) if record.stem not in BOOT_LABELS)
    return {record.stem: read_record(record) for record in records}


def mails(server, minute):
    return sorted(map(read_mail, server.mails(minute)), key=lambda mail: mail["body"])


@each_period
def test_the_same_lines_run_once(month, period):
    minute = month.outcomes[period].minute
    assert labels(month.plain, minute) == period.labels_under_cron(minute)
    assert labels(month.adopted, minute) == period.labels_when_adopted(minute)
    for observed in observations(month.adopted, minute).values():
        assert ("Chronos" if "$CHRONOS_JOB_ID" in observed else "cron") == period.runner


def test_no_line_runs_twice_in_any_minute(month):
    """On a busy machine, a minute can also begin during the events of a period."""
    runs = Counter((minute_of(record), record.stem) for record in month.adopted.records())
    assert [run for run, count in runs.items() if count > 1] == []


@pytest.mark.parametrize("period", [period for period in MONTH if not period.only_cron], ids=str)
def test_commands_observe_and_mail_the_same(month, period):
    minute = month.outcomes[period].minute
    plain, adopted = observations(month.plain, minute), observations(month.adopted, minute)
    assert plain["system"]["directory"] == "/var/spool/cron"
    if period.runner == "Chronos":
        # Difference: the home directory of www-data does not exist, so its command starts in /.
        plain["system"] |= {"directory": "/", "$PWD": "/"}
    for label, expected in plain.items():
        # Difference: Chronos adds variables of its own.
        assert without_added_variables(adopted[label]) == expected, label
    assert mails(month.plain, minute)
    assert mails(month.adopted, minute) == mails(month.plain, minute)


def test_reboot_lines_run_once_in_each_boot(month):
    for period, outcome in month.outcomes.items():
        expected = Counter(BOOT_LABELS * period.boots)
        assert outcome.boot_runs == [expected, expected], str(period)
    plain, adopted = (
        [
            without_added_variables(read_record(record))
            for record in server.records()
            if record.stem in BOOT_LABELS
        ]
        for server in (month.plain, month.adopted)
    )
    assert adopted == plain


def test_alarms_come_and_go(month):
    raised = {str(period): outcome.alarms for period, outcome in month.outcomes.items()}
    assert raised == {str(period): period.alarms for period in MONTH}


@pytest.mark.parametrize("label", ["backup", "sync"])
def test_a_line_that_is_rescheduled_or_restored_keeps_its_job(month, label):
    runs = [read_record(record) for record in month.adopted.records() if record.stem == label]
    job_ids = [run["$CHRONOS_JOB_ID"] for run in runs if "$CHRONOS_JOB_ID" in run]
    assert len(job_ids) > 1
    assert len(set(job_ids)) == 1


def test_restoring_leaves_no_job_enabled(month):
    assert {job["enabled"] for job in month.jobs} == {False}
