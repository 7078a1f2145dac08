"""Tests that an error for one resource does not affect others in a background loop.

In each test the first item fails, and the second must still be processed.
"""

from __future__ import annotations

from contextlib import closing
from itertools import count
from types import SimpleNamespace

import pytest

from app.features.autoscaling.wiring import decider
from app.features.canaries import controller
from app.features.costs import budget_monitor, budgets
from app.features.gitops.controller import GitOpsController
from app.features.notifications import conditions, planning, routing
from app.features.notifications.planning import GROUP_WAIT_US
from app.features.triggers import writes as events
from app.features.triggers.new_files import FileWatcher
from app.features.triggers.writes import EventWrites
from app.node.watched_folders import WatchedFolders
from engine.core import limits
from engine.model.runs.execution import Status
from engine.scheduler import events as event_runs
from engine.scheduler import variables
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.api_node import open_api_node
from tests.kit.engine.scheduler import running
from tests.kit.event_receiver import EventReceiver
from tests.kit.features.autoscaling import make_applier, wait_for_status
from tests.kit.features.jobs import NEW
from tests.kit.features.notifier import HOUR, OPENED, NotifierScenario
from tests.kit.features.subscriptions import until
from tests.kit.features.triggers import JOB, ORDER, TRIGGER, post_ok, send
from tests.kit.item_failures import REASON, Injector
from tests.kit.jobs import DAY
from tests.kit.paid_runs import PaidRuns, Run

NAMES = ("bad", "good")


@pytest.fixture
def injector(monkeypatch):
    return Injector(monkeypatch)


@pytest.fixture
async def node(tmp_path):
    async with open_api_node(tmp_path / "node") as (api_node, client):
        await post_ok(client, "jobs", JOB)
        yield api_node, client


def test_a_failing_budget_keeps_its_incident_and_others_still_alert(injector):
    story = NotifierScenario("a", schedule="0 0 * * *")
    story.define("rate", "all", "", call=1)
    story.define("budget", "bad", "", amount=1)
    past = PaidRuns([Run("a", day * DAY + HOUR) for day in range(20)])
    monitor = budget_monitor.BudgetMonitor(
        story.view, past, SimpleNamespace(now_us=lambda: story.log.now)
    )
    story.spent = monitor.current_alerts()
    assert (story.round(), story.round(GROUP_WAIT_US)) == ([], OPENED)

    injector.fail(budgets.BudgetEvaluator, "evaluate", lambda _, budget: budget.name == "bad")
    story.define("budget", "good", "", amount=1)
    story.spent = monitor.current_alerts()
    assert (story.round(), story.round(GROUP_WAIT_US)) == ([], OPENED)
    assert [incident.is_open for incident in story.view.incidents()] == [True, True]
    assert injector.reported == [("budget", "bad")]


def test_failing_alert_rules_and_incidents_do_not_suppress_notifications(injector):
    story = NotifierScenario("bad", "good")
    invalid = Draft(kind="rule", namespace="default", name="a", body={"after": "never"})
    story.log.ok(ApplyResources(save=(invalid,)))
    story.define("rule", "b", longer_than="1h", incident_per_job=True)
    injector.fail(conditions, "_long_run_alerts", lambda *_: True)
    injector.fail(routing, "_reported_jobs", lambda _view, rule, *_: rule.key.endswith("/b"))
    injector.fail(
        planning, "_with_alerts", lambda _, found, *__: found[:1] and "bad" in found[0].key
    )
    for name in NAMES:
        story.run(name, 400)
    assert (story.round(), story.round(GROUP_WAIT_US)) == ([], OPENED)
    assert story.incident.jobs == ("job_good",)
    assert set(injector.reported) == {
        ("alert rule", "rule/default/a"),
        ("alert rule", "rule/default/b"),
        ("incident", "failed:job_bad"),
    }


async def test_failing_trigger_does_not_block_an_event_for_others(node, injector):
    _, client = node
    for name in NAMES:
        await post_ok(client, "triggers", TRIGGER | {"name": name})
    injector.fail(events, "match_trigger", lambda trigger, *_: trigger.name == "default/bad")
    ((bad, good),) = (event["results"] for event in await send(client, ORDER))
    assert REASON in bad["reason"]
    assert good["execution_id"]


async def test_an_oversized_internal_event_does_not_block_its_batch(node):
    api_node, client = node
    await post_ok(client, "triggers", TRIGGER)
    unfit = []
    huge = ORDER | {"id": "huge", "data": "x" * limits.EVENT_SIZE.maximum}
    bad, (good,) = await api_node.gate.writer(EventWrites).take(
        [huge, ORDER], actor="", on_unfit=lambda event, _: unfit.append(event["id"])
    )
    assert (bad, unfit) == ([], ["huge"])
    assert good.execution_id


async def test_an_event_run_that_cannot_be_prepared_fails_with_the_cause(node, injector):
    api_node, client = node
    await post_ok(client, "triggers", TRIGGER)
    injector.fail(variables, "evaluate_request", lambda _, known: known["event"]["id"] == "bad")
    sent = await send(client, [ORDER | {"id": name} for name in NAMES])
    bad, good = (event["results"][0]["execution_id"] for event in sent)
    view = api_node.store.view
    async with running(event_runs.EventRuns("n1", api_node.store, lambda: view.epoch).run()):
        await until(lambda: not view.event_batches())
    api_node.prepare()
    assert view.execution(good) is not None
    assert api_node.history.wait_for(api_node.store.index, 60)
    run = (await client.get(f"/api/v1/executions/{bad}")).json()["data"]
    assert run["status"] == Status.FAILED
    assert REASON in (run["error"] or run["reason"])


async def test_a_failing_file_trigger_does_not_stop_others(node, injector, tmp_path):
    api_node, client = node
    for name in NAMES:
        await post_ok(
            client, "triggers", {"name": name, "job": "invoice", "files": f"{tmp_path}/*.a"}
        )
    assert (await client.post("/api/v1/jobs/default/invoice/enable")).is_success
    injector.fail(FileWatcher, "_find", lambda _, trigger: trigger.name == "bad")
    (tmp_path / "new.a").write_text("1")
    watcher = FileWatcher(
        "n1",
        WatchedFolders([tmp_path]),
        api_node.store.view,
        api_node.gate.writer(EventWrites),
        count(0, 60).__next__,
        clock=api_node.clock,
        checkpoints=tmp_path / "seen",
    )
    for _ in range(2):
        await watcher.report_new_files()
    assert len(api_node.store.view.event_batches()) == 1
    assert set(injector.reported) == {("trigger", "default/bad")}


async def test_a_failing_autoscaler_does_not_stop_others(node, injector):
    api_node, client = node
    injector.fail(api_node.context.get(decider), "decide", lambda scaler, _: scaler.name == "bad")
    with closing(EventReceiver()) as program:
        for name in NAMES:
            await post_ok(client, "scalers", {"name": name, "min_workers": 2, "url": program.url})
        applier = make_applier(api_node)
        async with running(applier.run()):
            await wait_for_status(applier, "scaler/default/good", workers=2)
    assert applier.applied["scaler/default/bad"]["fault"] == REASON


async def test_a_failing_canary_does_not_stop_others(node, injector):
    api_node, client = node
    ids = []
    for name in NAMES:
        ids.append(
            (await post_ok(client, "jobs", JOB | {"name": name, "schedule": "@hourly"}))["id"]
        )
        await post_ok(client, f"jobs/{ids[-1]}/canary", NEW)
    judged = []
    injector.fail(
        controller,
        "canary_version_runs",
        lambda _, __, job, ___: judged.append(job) or job == ids[0],
    )
    await controller.CanaryController(
        "n1", api_node.store, api_node.history, api_node.clock
    ).evaluate_canaries()
    assert judged == ids
    assert injector.reported == [("canary", ids[0])]


async def test_a_failing_repository_records_its_error_and_others_are_synced(
    node, injector, tmp_path
):
    api_node, _ = node
    drafts = (Draft(kind="repository", namespace="", name=name, body={}) for name in NAMES)
    api_node.store.apply(ApplyResources(save=tuple(drafts)))
    view = api_node.store.view
    injector.fail(GitOpsController, "sync", lambda *_: True)
    syncer = GitOpsController(
        "n1",
        api_node.store,
        api_node.gate,
        epoch=lambda: view.epoch,
        clock=api_node.clock,
        egress=api_node.opener.egress,
        folder=tmp_path,
        contents=api_node.context.dispatch.contents,
    )
    async with running(syncer.run()):
        await until(lambda: all(view.sync_state(name).fault == "injected" for name in NAMES))
    assert injector.reported == [("repository", name) for name in NAMES]
