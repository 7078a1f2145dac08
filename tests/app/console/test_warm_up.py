"""Tests of the responses that a node prepares or caches before a page requests them."""

from dataclasses import replace

import pytest
from starlette.responses import PlainTextResponse
from starlette.testclient import TestClient

from analytics.charts.trends import Trend
from app.console import early_start
from app.console.warm_up import send_first_requests
from app.features.explore.trend_cache import AGE_MAX_US, TrendCache
from app.features.reports.generation import ReportGenerator
from tests.kit.cluster import wait_for
from tests.kit.page_node import PageNode

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        node.finished_run(node.create_job("orders"))
        node.wait_for_history()
        history = node.api_node.history
        wait_for(lambda: history.exported_revision == history.progress.revision, what="an export")
        yield node


def test_a_request_for_a_page_starts_the_analysis_process(node, monkeypatch):
    monkeypatch.setenv("CHRONOS_URL", node.url)
    browser = TestClient(early_start.EarlyStart(PlainTextResponse("from Streamlit")))
    before = len(node.requests("POST", "explore/anomalies"))
    for accepted, sent in (("*/*", 0), ("text/html,*/*", 1)):
        assert browser.get("/jobs", headers={"Accept": accepted}).text == "from Streamlit"
        wait_for(lambda: not early_start._starting.locked())
        assert len(node.requests("POST", "explore/anomalies")) == before + sent


def test_the_reports_page_reuses_the_prepared_report(node, monkeypatch):
    send_first_requests(node.client, "", "UTC")
    monkeypatch.delattr(ReportGenerator, "generate")
    page = node.pages.open("reports.reports")
    assert not page.exception
    assert not page.error


def test_a_trend_is_reused_for_a_minute_by_callers_with_the_same_permissions(node, monkeypatch):
    calls, get, computed = [], TrendCache.get, []
    monkeypatch.setattr(TrendCache, "get", lambda *args: calls.append(args) or get(*args))
    early_start.start_analysis_process(node.client)
    cache, services, *_ = calls[0]

    def compute(ids):
        computed.append([*ids])
        names = {"job_id": "", "job": "", "measure": "", "title": "", "unit": ""}
        return [Trend(anomaly_id=anomaly_id, **names) for anomaly_id in ids]

    get(cache, services, ["b"], "UTC", compute)
    trends = get(cache, services, ["a", "b"], "UTC", compute)
    assert [trend.anomaly_id for trend in trends] == ["a", "b"]
    limited = replace(services, access=services.access.limited_to("shop"))
    get(cache, limited, ["a"], "UTC", compute)
    later_us = services.clock.now_us() + AGE_MAX_US
    with monkeypatch.context() as patch:
        patch.setattr(type(services.clock), "now_us", lambda _: later_us)
        get(cache, services, ["b"], "UTC", compute)
    assert computed == [["b"], ["a"], ["a"], ["b"]]
