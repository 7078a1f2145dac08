"""Scheduled reports, judged by what a real mail server and a webhook receive."""

import asyncio
import io
import json
from datetime import datetime

import openpyxl
import pypdf
import pytest

from app.features.reports.definitions import find_definition
from app.features.reports.scheduled import parameters_of, record_of
from engine.core.clock import HOUR_US, SystemClock, from_datetime, rfc3339
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.worker import Worker
from engine.model.jobs.job import ReportOrder
from engine.model.runs.execution import AttemptOutcome, Execution, Status, Trigger
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import open_api_node
from tests.kit.cluster import wait_for
from tests.kit.mailbox import mailbox

ERROR = "Диск полон, zażółć – 磁盘已满"
FAILED = "SELECT job, error, completed_at FROM runs WHERE is_failure AND completed_at >= $since"


class Node:
    def __init__(self, api_node, client):
        self.api_node, self.client, self.results = api_node, client, []
        self.worker = Worker(
            limits=WorkerLimits(),
            clock=api_node.clock,
            may_send=lambda: True,
            on_results=self.results.extend,
            own={"report": api_node.hooks.protocols["report"]},
        )
        self.worker.start()

    async def post(self, path, document, headers=None):
        response = await self.client.post(f"/api/v1/{path}", json=document, headers=headers)
        assert response.is_success, response.text
        return response.json()["data"]

    async def start(self, report, **fields):
        """Create a report job in `shop`, and start an attempt of it."""
        name = f"report-{len(self.api_node.store.view.jobs())}"
        dispatch = {"type": "report", "report": report}
        document = {"name": name, "namespace": "shop", "schedule": "@daily", "dispatch": dispatch}
        job = self.api_node.store.view.job((await self.post("jobs", document | fields))["id"])
        run = Execution(
            id=f"exe_{name}",
            job_id=job.id,
            job_version=1,
            trigger=Trigger.SCHEDULE,
            scheduled_us=self.api_node.clock.now_us(),
            status=Status.RUNNING,
        )
        self.worker.submit([Request(execution=run, job=job)])
        return run.id

    async def run(self, report, **fields):
        await self.start(report, **fields)
        await asyncio.to_thread(wait_for, lambda: self.results, what="the attempt's end")
        return self.results.pop()


@pytest.fixture
async def node(tmp_path):
    config = config_with_auth(str(tmp_path))
    async with open_api_node(tmp_path, config, SystemClock()) as (api_node, client):
        client.headers.update(bearer(ADMIN))
        node = Node(api_node, client)
        runs = [
            {"namespace": namespace, "job_name": "backup", "status": "failed", "error": ERROR}
            | {"completed_at": rfc3339(api_node.clock.now_us() - hours * HOUR_US)}
            for namespace in ("shop", "secret")
            for hours in (30, 54)
        ]
        await node.post("history/import", {"label": "old", "executions": runs})
        yield node
        node.worker.stop(0)


@pytest.fixture
async def mail(node):
    with mailbox() as server:
        address = f"smtp://127.0.0.1:{server.port}?to=boss@example.com&tls=off"
        await node.post("channels", {"name": "boss", "namespace": "shop", "address": address})
        yield server.mails


def parts_of(mails):
    ((recipients, message),) = mails
    assert recipients == ["boss@example.com"]
    text, file = message.get_payload()
    return text.get_payload(decode=True).decode(), file


@pytest.mark.slow
async def test_the_weekly_report_arrives_as_a_pdf_that_starts_with_what_needs_action(node, mail):
    result = await node.run({"kind": "weekly", "namespace": "shop", "channel": "boss"})
    assert result.outcome is AttemptOutcome.SUCCESS, result.error
    text, file = parts_of(mail)
    assert "1 job needs action." in text
    assert "Failed at least 2 times in a row" in text
    assert file.get_content_type() == "application/pdf"
    pages = pypdf.PdfReader(io.BytesIO(file.get_payload(decode=True))).pages
    printed = " ".join(pages[0].extract_text().split())
    assert printed.index("Needs action") < printed.index("What changed")
    assert ERROR[:19] in printed
    assert "secret" not in text + printed
    assert "□" not in printed
    assert record_of(result.response).sent_to == "shop/boss"
    assert len(result.response.encode()) <= WorkerLimits().response_bytes_max
    steps = [step[0] for step in json.loads(result.trace)]
    assert steps == ["schedule", "prepare", "request", "complete"]


@pytest.mark.slow
async def test_a_query_alerts_only_if_it_has_rows(node, mail):
    await node.post("queries", {"name": "failed", "namespace": "shop", "sql": FAILED})
    alert = {"kind": "shop/failed", "namespace": "shop", "channel": "boss", "format": "xlsx"}
    quiet = await node.run(alert | {"only_if_rows": True, "span": "1h"})
    await node.run(alert | {"kind": "failures", "only_if_rows": True, "span": "1h"})
    assert (quiet.outcome, mail) == (AttemptOutcome.SUCCESS, [])
    await node.run(alert | {"only_if_rows": True, "span": "48h"})
    book = openpyxl.load_workbook(io.BytesIO(parts_of(mail)[1].get_payload(decode=True)))
    _, (job, error, ended) = book["failed"].values
    assert (job, error, type(ended)) == ("shop/backup", ERROR, datetime)


@pytest.mark.slow
async def test_a_team_gets_no_other_teams_runs_through_a_scheduled_report(node, mail):
    await node.run({"kind": "failures", "channel": "boss", "format": "html"})
    text, file = parts_of(mail)
    content = text + file.get_payload(decode=True).decode()
    assert ("shop" in content, "secret" in content) == (True, False)
    mail.clear()
    to_team = await node.run({"kind": "weekly", "channel": "boss", "namespace": ""})
    assert "no channel boss in default" in to_team.error

    team = await issue_key(node.client, "team", ["operator"], "shop")
    await node.post("queries", {"name": "failed", "namespace": "shop", "sql": FAILED}, team)
    everywhere = {"namespace": ""}
    refused = await node.run({"kind": "shop/failed"} | everywhere)
    assert "may not read all namespaces" in refused.error

    await node.post("queries", {"name": "log", "namespace": "shop", "sql": "FROM audit"})
    assert "reads audit" in (await node.run({"kind": "shop/log", "namespace": "shop"})).error

    assert record_of((await node.run({"kind": "failures"} | everywhere)).response).summary == ""
    cast = "SELECT job::INT FROM runs WHERE namespace = 'secret'"
    await node.post("queries", {"name": "cast", "namespace": "shop", "sql": cast})
    failed = await node.run({"kind": "shop/cast"} | everywhere)
    assert failed.error.endswith("on demand to see why")
    assert mail == []


@pytest.mark.slow
async def test_a_summary_is_listed_only_for_those_who_may_read_what_it_covers(node):
    result = await node.run({"kind": "failures", "namespace": ""})
    run = (await node.post("jobs/shop/report-0/trigger", {}))["id"]
    node.api_node.begin(run)
    node.api_node.finish(run, response=result.response)
    assert node.api_node.history.wait_for(node.api_node.store.index, 10)
    team = await issue_key(node.client, "team", ["operator"], "shop")
    reader = await issue_key(node.client, "reader", ["viewer"])

    async def summary(caller):
        response = await node.client.get("/api/v1/reports/written", headers=caller)
        return response.json()["data"]["reports"][0]["summary"]

    assert (await summary(reader)).startswith("4 ")
    assert await summary(team) == ""
    assert await summary(reader) not in result.response
    copy = await node.client.get(f"/api/v1/executions/{run}/report", headers=team)
    assert "only the namespaces that you may read" in copy.json()["data"]["summary"]
    other = await node.client.get("/api/v1/reports/failures?namespace=secret", headers=team)
    assert other.json()["data"]["summary"].startswith("You may not read")


@pytest.mark.slow
async def test_a_missing_report_and_a_late_one_fail_their_attempt(node):
    missing = await node.run({"kind": "shop/weakly", "namespace": "shop"})
    assert (missing.outcome, "shop/weakly" in missing.error) == (AttemptOutcome.FAILED, True)
    node.api_node.export()  # nothing more is exported, so a report waits
    cancelled = await node.start({"kind": "weekly"}, timeout="1s")
    wait_for(lambda: node.worker.in_flight == 1)
    node.worker.cancel(cancelled)
    late = await node.run({"kind": "weekly"}, timeout="2s")
    assert (late.outcome, late.execution_id != cancelled) == (AttemptOutcome.TIMEOUT, True)
    assert node.results == []


@pytest.mark.slow
async def test_a_report_has_the_runs_that_were_recorded_just_before_it(node):
    await node.post("queries", {"name": "failed", "namespace": "shop", "sql": FAILED})
    failure = {"namespace": "shop", "status": "failed"}
    failure["completed_at"] = rfc3339(node.api_node.clock.now_us() - 1)
    for count in (3, 4, 5):
        run = failure | {"job_name": f"job-{count}"}
        await node.post("history/import", {"label": f"new-{count}", "executions": [run]})
        result = await node.run({"kind": "shop/failed", "namespace": "shop"})
        assert record_of(result.response).summary == f"Failed: {count} rows."


async def test_a_week_has_whole_days_across_a_clock_change(api_node):
    fire = from_datetime(datetime.fromisoformat("2027-03-29T07:00:00+02:00"))
    order = ReportOrder(kind="weekly", channel="boss")
    week = parameters_of(
        order, "Europe/Berlin", fire, find_definition(api_node.store.view, "weekly")
    )
    assert [*map(rfc3339, (week.previous_us, week.since_us, week.until_us))] == [
        *("2027-03-14T23:00:00Z", "2027-03-21T23:00:00Z", "2027-03-28T22:00:00Z")
    ]


@pytest.mark.slow
async def test_a_report_that_reaches_only_some_recipients_succeeds_with_a_warning(node):
    with mailbox() as box:
        box.replies = {"gone@example.com": "550 no such user"}
        address = f"smtp://127.0.0.1:{box.port}?to=boss@example.com,gone@example.com"
        await node.post("channels", {"name": "boss", "address": address, "reports_only": True})
        result = await node.run({"kind": "failures", "channel": "boss", "format": "csv"})
    assert (result.outcome, len(box.mails)) == (AttemptOutcome.SUCCESS, 1)
    assert result.report.warnings == ("SMTP 550: no such user (not sent to gone@example.com)",)


def test_the_previous_month_is_that_of_the_jobs_zone():
    fire_us = from_datetime(datetime.fromisoformat("2026-10-31T23:30:00Z"))
    month = parameters_of(
        ReportOrder(kind="weekly", period="previous-month"), "Europe/Berlin", fire_us
    )
    assert rfc3339(month.since_us) == "2026-09-30T22:00:00Z"
    assert rfc3339(month.until_us) == "2026-10-31T23:00:00Z"


@pytest.mark.slow
async def test_a_dashboard_with_a_failed_tile_is_sent_with_a_warning(node, mail):
    tiles = [{"view": {"kind": "bars", "measure": "failures"}}, {"view": {"jobs": ["shop/gone"]}}]
    await node.post("report_definitions", {"name": "d", "namespace": "shop", "queries": tiles})
    order = {"kind": "shop/d", "namespace": "shop", "channel": "boss"}
    result = await node.run(order)
    assert [*result.report.warnings] == ["1 tile could not be drawn."]
    (page,) = pypdf.PdfReader(io.BytesIO(parts_of(mail)[1].get_payload(decode=True))).pages
    assert "shop/backup" in page.extract_text()
    assert "secret" not in page.extract_text()
    alert = await node.run(order | {"only_if_rows": True, "span": "1h"})
    assert alert.outcome is AttemptOutcome.FAILED
