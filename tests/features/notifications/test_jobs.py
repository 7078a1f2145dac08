"""Tests for jobs whose target is a notification channel."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from app.features.notifications.jobs import notification_protocol
from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from tests.kit.api_node import scratch_api_node
from tests.kit.cluster import wait_for
from tests.kit.jobs import known, spec
from tests.kit.mailbox import mailbox


def request(name: str, **options: Any) -> Request:
    dispatch = {"type": "notification", "notification": options}
    job = known(f"job_{name}", spec(name, webhook=None, dispatch=dispatch))
    run = Execution(
        id=f"exe_{name}",
        job_id=job.id,
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=1,
        status=Status.RUNNING,
    )
    return Request(execution=run, job=job)


async def test_a_notification_job_sends_to_its_channel_or_fails_without_one(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path) as (api_node, client):
        results: list[AttemptResult] = []
        worker = Worker(
            limits=WorkerLimits(),
            clock=SystemClock(),
            may_send=lambda: True,
            on_results=results.extend,
            own={"notification": notification_protocol(api_node.sender)},
        )
        with mailbox() as box:
            address = f"smtp://127.0.0.1:{box.port}?to=ops@example.com"
            channel = {"name": "ops", "address": address}
            assert (await client.post("/api/v1/channels", json=channel)).status_code == 201
            worker.start()
            worker.submit([request("a", channel="ops", title="Loaded", text="3 rows")])
            worker.submit([request("b", channel="nobody", title="Loaded")])
            wait_for(lambda: len(results) == 2)
            worker.stop(0)
        arrived, lost = sorted(results, key=lambda result: result.execution_id)
        assert arrived.outcome is AttemptOutcome.SUCCESS
        ((receivers, mail),) = box.mails
        assert receivers == ["ops@example.com"]
        assert mail["subject"] == "Loaded"
        assert "3 rows" in str(mail)
        assert lost.outcome is AttemptOutcome.FAILED
        assert lost.retry_after_us is None
