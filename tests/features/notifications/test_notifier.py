"""Tests that restarting the notifier neither repeats messages nor loses failures."""

import asyncio
import threading
from functools import partial
from types import SimpleNamespace

import pytest
from msgspec import structs

from app.features.notifications import notifier as module
from app.features.notifications import planning
from app.features.notifications.delivery_threads import DeliveryThreads
from app.features.notifications.notifier import Notifier
from engine.core.alarms import Alarm, AlarmCode
from engine.core.errors import OutcomeUnknown
from engine.core.supervisor import spawn
from engine.history.queries.recent_failures import recent_failures
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import Begin, RecordExecutions, StartExecutions, TriggerJob
from engine.state.messages.incidents import RecordIncidents
from tests.kit.api_node import open_api_node
from tests.kit.features.notifier import NotifierScenario
from tests.kit.jobs import SECOND


def test_a_channel_that_hangs_delays_no_other():
    threads, released, delivered = DeliveryThreads(), threading.Event(), threading.Semaphore(0)
    for _ in range(40):
        threads.submit("b/ops", released.wait)
    try:
        for _ in range(2):  # also after its idle threads have ended
            threads.submit("a/ops", delivered.release)
            assert delivered.acquire(timeout=60)
            threads.release_idle()
    finally:
        released.set()
        threads.shutdown(cancel=True)


async def test_a_message_that_was_sent_but_not_recorded_is_not_sent_again(tmp_path, monkeypatch):
    monkeypatch.setattr(module, "POLL_INTERVAL_S", 0.01)
    monkeypatch.setattr(planning, "GROUP_WAIT_US", 0)
    sent, errors = [], [RecursionError()]

    def epoch():
        if sent and errors:
            raise errors.pop()
        return store.view.epoch

    async with open_api_node(tmp_path) as (api_node, client):
        await client.post("/api/v1/channels", json={"name": "ops", "address": "http://127.0.0.1/"})
        store = api_node.store
        store.apply(ClaimLeadership(node="chronos-1", nonce="notifier"))
        notifier = Notifier(
            "chronos-1",
            store,
            api_node.services.clock,
            epoch=epoch,
            alarms=lambda: [Alarm(AlarmCode.DISK_SLOW, "the disk is slow")],
            send=lambda _incident, message: sent.append(message.id),
        )

        def is_recorded():
            incidents = store.view.incidents()
            return any(
                message.delivered_us for incident in incidents for message in incident.messages
            )

        task = spawn("notifier", notifier.run)
        async with asyncio.timeout(60):
            while not is_recorded():  # noqa: ASYNC110
                await asyncio.sleep(0.01)
        task.cancel()
        await asyncio.wait([task])
    assert (len(sent), errors) == (1, [])


async def test_a_failure_that_only_a_snapshot_covers_is_reported(tmp_path, monkeypatch):
    monkeypatch.setattr(module, "POLL_INTERVAL_S", 0.01)
    monkeypatch.setattr(planning, "GROUP_WAIT_US", 0)
    async with open_api_node(tmp_path) as (api_node, client):
        await client.post("/api/v1/channels", json={"name": "ops", "address": "http://127.0.0.1/"})
        store, clock = api_node.store, api_node.services.clock
        store.apply(ClaimLeadership(node="chronos-1", nonce="before"))
        for name, is_enabled in (("tried-by-hand", False), ("backup", True)):
            job = {"name": name, "schedule": "@daily", "enabled": is_enabled}
            await client.post("/api/v1/jobs", json=job | {"webhook": {"url": "http://127.0.0.1/"}})
            run, now = f"exe_{name}", clock.now_us()
            store.apply(TriggerJob(job_id=store.view.job(f"default/{name}").id, execution_id=run))
            store.apply(StartExecutions(epoch=store.view.epoch, begins=(Begin(run, 1),)))
            result = AttemptResult(
                execution_id=run,
                attempt=1,
                outcome=AttemptOutcome.FAILED,
                started_us=now,
                finished_us=now,
                status_code=404,
                error="HTTP 404",
                retry_after_us=None,
            )
            store.apply(RecordExecutions(results=(result,)))

        # Like the notifier of a node that starts from a snapshot, it receives only later entries.
        sent = []
        notifier = Notifier(
            "chronos-1",
            store,
            clock,
            epoch=lambda: store.view.epoch,
            alarms=list,
            send=lambda incident, _message: sent.append(incident),
            past_failures=partial(recent_failures, api_node.history),
        )
        api_node.replica.subscribe(notifier.on_committed)
        store.apply(ClaimLeadership(node="chronos-1", nonce="after"))
        task = spawn("notifier", notifier.run)
        async with asyncio.timeout(60):
            while not sent:  # noqa: ASYNC110
                await asyncio.sleep(0.01)
        task.cancel()
        await asyncio.wait([task])
        incidents = [(incident.title, incident.cause) for incident in store.view.incidents()]
    assert incidents == [("backup failed", "HTTP 404")]
    assert sent[0].execution_id == "exe_backup"


async def test_a_failure_applied_just_after_a_recovery_is_reported():
    story = NotifierScenario("a")
    log = story.log

    async def propose(command, **_options):
        return log.do(command).result

    notifier = Notifier(
        "n1",
        SimpleNamespace(view=story.view, propose=propose),
        SimpleNamespace(now_us=lambda: log.now + lead_us),
        epoch=lambda: log.state.epoch,
        alarms=list,
        send=lambda *_: None,
    )
    story.heard = notifier
    pool = SimpleNamespace(submit=lambda *_: None)
    # The clock is ahead of the entries, as it is while they wait to be committed.
    for code, lead_us in ((500, 0), (500, 5 * SECOND), (200, 5 * SECOND), (500, 5 * SECOND)):  # noqa: B007
        story.run("a", code)
        await notifier._round(pool)
        assert story.incident.is_open == (code == 500)


async def test_a_delayed_resolution_does_not_hide_a_new_failure():
    story = NotifierScenario("a")
    log, delayed = story.log, []

    async def propose(command, **_options):
        if not delayed and not command.incidents[0].is_open:
            delayed.append(command)
            raise OutcomeUnknown("no response came")
        return log.do(command).result

    story.heard = notifier = Notifier(
        "n1",
        SimpleNamespace(view=story.view, propose=propose),
        SimpleNamespace(now_us=lambda: log.now + 5 * SECOND * bool(story.view.incidents())),
        epoch=lambda: log.state.epoch,
        alarms=list,
        send=lambda *_: None,
    )

    async def run(code):
        story.run("a", code)
        await notifier._round(SimpleNamespace(submit=lambda *_: None))

    await run(500)
    await run(500)
    with pytest.raises(OutcomeUnknown):
        await run(200)
    await run(500)
    log.do(*delayed)
    assert (story.incident.is_open, story.incident.openings) == (True, 2)


async def test_a_retried_email_and_a_later_one_are_not_sent_at_the_same_time():
    story = NotifierScenario("a")
    log, submitted = story.log, []
    story.run("a", 500)
    story.round()
    story.round(3 * SECOND)
    story.run("a")
    story.round(SECOND)
    opening, resolution = story.incident.messages
    messages = (
        structs.replace(opening, due_us=log.now, delivered_us=log.now, error="SMTP 451"),
        structs.replace(resolution, due_us=log.now, delivered_us=0),
    )
    incident = structs.replace(story.incident, messages=messages)
    log.ok(RecordIncidents(epoch=log.state.epoch, incidents=(incident,)))

    async def propose(command, **_options):
        return log.do(command).result

    notifier = Notifier(
        "n1",
        SimpleNamespace(view=story.view, propose=propose),
        SimpleNamespace(now_us=lambda: log.now),
        epoch=lambda: log.state.epoch,
        alarms=list,
        send=lambda *_: None,
    )
    pool = SimpleNamespace(submit=lambda _, deliver: submitted.append(deliver))
    for sent, message in enumerate(messages):
        await notifier._round(pool)
        (deliver,) = submitted[sent:]
        assert deliver.args[1].id == message.id
        deliver()
