"""An outage is notified once, even if the mail server is down and the leader dies."""

from __future__ import annotations

import contextlib
from pathlib import Path

import pytest

from tests.kit.cluster import Target, cluster, free_ports, job, wait_for
from tests.kit.mailbox import Mailbox

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

JOBS = 200


def test_an_outage_and_its_recovery_are_each_notified_once(tmp_path: Path) -> None:
    (port,) = free_ports(1)
    box = Mailbox()
    with cluster(tmp_path, 3) as nodes, contextlib.ExitStack() as later:
        node = nodes.followers()[0]
        address = f"smtp://127.0.0.1:{box.port}?to=ops@example.com"
        node.request("POST", "/api/v1/channels", json={"name": "ops", "address": address})
        # Runs may overlap during the failover. Skipping them would be a second problem to report.
        once = {
            "retry_policy": {"max_attempts": 1},
            "schedule": "@every 5s",
            "concurrency": "allow",
        }
        documents = [
            job(f"j{number}", f"http://127.0.0.1:{port}/", **once) for number in range(JOBS)
        ]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})

        def tried() -> bool:
            incidents = node.request("GET", "/api/v1/incidents")["incidents"]
            return any(
                message["attempts"] for incident in incidents for message in incident["messages"]
            )

        wait_for(tried, what="nobody takes the mail")
        nodes.leader().kill()
        later.enter_context(box.open())
        wait_for(lambda: box.mails, what="the next leader sends it")

        def subjects() -> list[str]:
            return [mail["Subject"] for _, mail in box.mails]

        def about_target(event: str) -> list[str]:
            titles = (subject for subject in subjects() if f"127.0.0.1:{port}" in subject)
            return [title for title in titles if title.rpartition(": ")[0] == event]

        wait_for(lambda: about_target(""), what="the shared incident is announced")
        later.callback(Target(port).close)
        wait_for(lambda: about_target("Resolved"), what="its end is reported")
        assert (len(about_target("")), len(about_target("Resolved"))) == (1, 1), subjects()
        assert len(subjects()) < 10  # updates, missed fire times, and the alarm about the node
