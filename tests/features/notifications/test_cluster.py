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
        once = {"retry_policy": {"max_attempts": 1}, "schedule": "@every 5s"}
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

        def shared_title() -> str:
            incidents = node.request("GET", "/api/v1/incidents")["incidents"]
            large = (incident for incident in incidents if incident["jobs_total"] > JOBS // 2)
            return next(
                (incident["title"] for incident in large if incident["kind"] == "failed"), ""
            )

        wait_for(shared_title, what="the jobs share an incident")
        down = shared_title()
        assert f"127.0.0.1:{port}" in down

        def subjects() -> list[str]:
            return [mail["Subject"] for _, mail in box.mails]

        wait_for(lambda: down in subjects(), what="the shared incident is announced")
        later.callback(Target(port).close)
        wait_for(lambda: f"Resolved: {down}" in subjects(), what="its end is reported")
        assert (subjects().count(down), subjects().count(f"Resolved: {down}")) == (1, 1)
        # The first few jobs may have had their own incidents, and late ones an update.
        assert len(subjects()) < 20
