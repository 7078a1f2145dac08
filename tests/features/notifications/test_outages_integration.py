"""Counts the messages that real commands cause at a real SMTP server and a webhook."""

import time
from collections import Counter
from contextlib import closing
from datetime import UTC, datetime

import pytest

from tests.kit.cluster import Target, cluster, wait_for
from tests.kit.mailbox import mailbox

pytestmark = pytest.mark.slow

NO_DATABASE = "could not connect to server at warehouse.internal port 5432"
ERRORS = {
    "extract": "ERROR: the source file is missing",
    **{f"dump-{number}": NO_DATABASE for number in range(50)},
    "parse": "KeyError: day",
}


def night(fixed):
    """Return jobs that fail with three causes, and seven dependents, all due in a moment."""
    start = time.time() + 8

    def job(name, command, delay_s=0, **fields):
        at = datetime.fromtimestamp(start + delay_s, UTC)
        return fields | {
            "name": name,
            "schedule": f"{at.second} {at.minute} {at.hour} * * *",
            "enabled": True,
            "retry_policy": {"max_attempts": 1},
            "dispatch": {"type": "command", "command": {"run": command}},
        }

    for name, error in ERRORS.items():
        yield job(name, f"test -e {fixed} || {{ echo '{error}' >&2; exit 1; }}")
    for number in range(1, 8):
        upstream = f"load-{number // 2}" if number > 1 else "extract"
        yield job(f"load-{number}", "true", number, dependencies=[upstream])


def test_each_cause_sends_one_message_when_it_begins_and_one_when_it_ends(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    with cluster(tmp_path, 1) as nodes, mailbox() as box, closing(Target()) as hook:
        node = nodes.leader()
        mail = f"smtp://127.0.0.1:{box.port}?to=ops@example.com"
        for name, address in (("mail", mail), ("hook", hook.url)):
            node.request("POST", "/api/v1/channels", json={"name": name, "address": address})
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": [*night(tmp_path / "fixed")]})

        def sizes():
            incidents = node.request("GET", "/api/v1/incidents")["incidents"]
            return sorted(incident["jobs_total"] for incident in incidents)

        def events():
            return Counter(mail["Subject"].rpartition(": ")[0] for _, mail in box.mails)

        wait_for(lambda: sizes() == [1, 8, 50] and events()[""] == 3)
        (tmp_path / "fixed").touch()
        node.request("POST", "/api/v1/repairs", json={"namespace": "default"})
        wait_for(lambda: events()["Resolved"] == 3 and len(hook.arrivals) == len(box.mails))
        assert events() <= Counter({"": 3, "More jobs affected": 5, "Resolved": 3})
