"""The node's cache of reports whose period has ended."""

from dataclasses import replace

import pytest

from app.features.reports.cache import ReportCache
from app.features.reports.generation import ReportGenerator
from engine.core.clock import DAY_US, HOUR_US, SECOND_US, SystemClock, rfc3339
from tests.kit.cluster import wait_for
from tests.kit.page_node import PageNode

pytestmark = pytest.mark.slow

END_US = (SystemClock().now_us() - 2 * DAY_US) // DAY_US * DAY_US
PERIOD = {"from": rfc3339(END_US - DAY_US), "to": rfc3339(END_US)}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        node.create_job("orders")
        add_run(node, "first", END_US - HOUR_US)
        history = node.api_node.history
        wait_for(lambda: history.exported_revision == history.progress.revision, what="an export")
        yield node


@pytest.fixture
def generated(monkeypatch):
    """The names of the reports that were generated, rather than taken from the cache."""
    names, generate = [], ReportGenerator.generate

    def recording(self, name, definition):
        names.append(name)
        return generate(self, name, definition)

    monkeypatch.setattr(ReportGenerator, "generate", recording)
    return names


def add_run(node, label, at_us):
    times = {"started_at": rfc3339(at_us), "completed_at": rfc3339(at_us + SECOND_US)}
    run = {"job_id": node.client.jobs.read("default/orders")["id"], "status": "success", **times}
    node.client.import_history({"label": label, "executions": [run]})
    node.wait_for_history()


def figures(node, kind):
    report = node.client.request("GET", f"/api/v1/reports/{kind}", PERIOD)
    return {figure["title"]: figure["value"] for figure in report["figures"]}


def test_only_a_run_of_the_period_invalidates_a_report(node, generated):
    before = figures(node, "weekly")["Runs"]
    node.finished_run(node.client.jobs.read("default/orders"))
    node.wait_for_history()
    assert figures(node, "weekly")["Runs"] == before
    assert generated == ["weekly"]
    add_run(node, "late", END_US - 2 * HOUR_US)
    assert figures(node, "weekly")["Runs"] == before + 1


def test_a_new_price_invalidates_a_report(node):
    assert "Cost" not in figures(node, "costs")
    node.client.rates.create({"name": "calls", "cpu_hour": 3600, "cpus": 1})
    assert figures(node, "costs")["Cost"] > 0


def test_an_edit_invalidates_a_report_and_a_users_sql_is_not_cached(node, generated):
    definitions = node.client.report_definitions
    definitions.create({"name": "a", "queries": [{"query": "weekly-totals", "show": "figures"}]})
    assert "Runs" in figures(node, "default/a")
    node.client.queries.create({"name": "dice", "sql": "SELECT random() AS dice"})
    definitions.patch("default/a", {"queries": [{"query": "dice", "show": "figures"}]})
    assert figures(node, "default/a")["dice"] != figures(node, "default/a")["dice"]


def test_a_report_is_not_shared_with_a_caller_who_has_other_permissions(node, monkeypatch):
    calls, get = [], ReportCache.get
    monkeypatch.setattr(ReportCache, "get", lambda *args: calls.append(args) or get(*args))
    figures(node, "failures")
    cache, services, kind, definition, parameters, generate = calls[0]
    cached, own = get(*calls[0]), generate()
    assert get(*calls[0]) is cached
    limited = replace(services, access=services.access.limited_to("shop"))
    assert get(cache, limited, kind, definition, parameters, lambda: own) is own
