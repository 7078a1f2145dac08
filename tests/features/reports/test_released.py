"""Programs that were written against the reports of 0.1.2 get the same shape and period."""

import io

import openpyxl
import pytest

from app.features.reports.definitions import find_definition
from app.features.reports.scheduled import parameters_of
from engine.core.clock import DAY_US, HOUR_US, rfc3339
from engine.model.jobs.job import ReportOrder

WEEKLY = "/api/v1/reports/weekly"


@pytest.mark.slow
async def test_new_sections_come_last_in_json_and_first_in_documents(client):
    sections = (await client.get(WEEKLY)).json()["data"]["sections"]
    titles = [section["title"] for section in sections]
    assert titles == ["Day by day", "Jobs", "Needs action", "What changed", "Metrics that changed"]
    page = (await client.get(f"{WEEKLY}?format=html")).text
    assert page.index(">Needs action<") < page.index(">What changed<") < page.index(">Day by day<")
    book = openpyxl.load_workbook(io.BytesIO((await client.get(f"{WEEKLY}?format=xlsx")).content))
    assert book.sheetnames[:6] == ["summary", "needs_action", "changes", "metrics", "days", "jobs"]


@pytest.mark.slow
async def test_data_ends_now_and_a_document_at_midnight(api_node, client):
    before = rfc3339(api_node.clock.now_us())[:19]
    assert (await client.get(f"{WEEKLY}?zone=Asia/Tokyo")).json()["data"]["until"][:19] >= before
    file = (await client.get(f"{WEEKLY}?zone=Asia/Tokyo&format=xlsx")).content
    summary = {row[0]: row[1] for row in openpyxl.load_workbook(io.BytesIO(file))["summary"].values}
    assert f"{summary['Until']:%T}" == "00:00:00"


@pytest.mark.slow
async def test_a_users_report_has_whole_days_in_every_format(client):
    report = {"name": "mine", "queries": ["runs-by-day"], "whole_days": True}
    assert (await client.post("/api/v1/report_definitions", json=report)).is_success
    until = (await client.get("/api/v1/reports/default/mine")).json()["data"]["until"]
    assert until.endswith("T00:00:00Z")


@pytest.mark.parametrize(("channel", "hour"), [("", 7), ("boss", 0)])
async def test_a_job_covers_whole_days_only_if_it_sends_a_document(api_node, channel, hour):
    order, day = ReportOrder(kind="weekly", channel=channel), 20_000 * DAY_US
    weekly = find_definition(api_node.store.view, "weekly")
    assert parameters_of(order, "UTC", day + 7 * HOUR_US, weekly).until_us == day + hour * HOUR_US
