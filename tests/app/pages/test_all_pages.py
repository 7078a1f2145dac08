"""Tests that every page renders and gives its charts and tables alternative text."""

from __future__ import annotations

import ast
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).parents[3]
ALL = [
    ("operate.overview", {}),
    ("operate.jobs", {}),
    ("operate.job", {"id": "job_a"}),
    ("operate.job", {"id": "job_a", "job_tab": "Statistics"}),
    ("operate.executions", {}),
    ("operate.execution", {"id": "exe_a"}),
    ("operate.again", {"id": "exe_a"}),
    ("operate.timeline", {}),
    ("operate.calendar", {}),
    ("operate.live", {}),
    ("operate.job", {"id": "job_a", "job_tab": "Why"}),
    ("operate.pauses", {}),
    ("operate.targets", {}),
    ("operate.triggers", {}),
    ("operate.subscriptions", {}),
    ("platform.fleet", {"cluster": "eu"}),
    ("platform.fleet", {"fleet_view": "Upgrades"}),
    ("platform.fleet", {"fleet_view": "Baselines"}),
    ("platform.regions", {}),
    ("platform.regions", {"regions_of": "us"}),
    ("build.repositories", {}),
    ("platform.backups", {}),
    ("platform.conflicts", {}),
    ("platform.conflicts", {"conflict": "gone"}),
    ("platform.depots", {}),
    ("platform.plugins", {}),
    ("understand.capacity", {}),
    ("platform.experiments", {}),
    ("platform.experiments", {"experiment": "default/slow"}),
    ("build.calendars", {}),
    ("build.webhooks", {}),
    ("build.webhooks", {"capture": "1798129073473441-chronos-1"}),
    ("build.secrets", {}),
    ("build.resources", {}),
    ("build.resources", {"kind": "Rotas"}),
    ("build.resources", {"id": "rota/default/week"}),
    ("build.resources", {"id": "secret/default/slack"}),
    ("build.resources", {"id": "robot/default/r2"}),
    ("build.resources", {"new": "rule"}),
    ("build.resources", {"new": "baseline"}),
    ("govern.namespaces", {}),
    ("operate.notifications", {}),
    ("operate.catch_up", {}),
    ("platform.cluster", {}),
    ("build.editor", {}),
    ("build.editor", {"id": "job_a"}),
    ("build.sql", {}),
    ("build.sql", {"query": "lateness-by-minute"}),
    ("build.editor", {"writes": "weekly"}),
    ("understand.reports", {}),
    ("understand.reports", {"reports_view": "Written by jobs"}),
    ("understand.anomalies", {}),
    ("understand.anomalies", {"job": "job_a"}),
    ("understand.anomalies", {"job": "job_a", "detector": "level_shift"}),
    ("understand.anomalies", {"finding": "fin_a"}),
    ("understand.costs", {}),
    ("understand.costs", {"cost_why": "true", "cost_savings": "true", "cost_group": "Job"}),
    ("understand.schedules", {}),
    ("understand.schedules", {"job": "job_a"}),
    ("understand.schedules", {"schedules_view": "Crowded minutes"}),
    ("understand.forecasts", {}),
    ("understand.forecasts", {"job": "job_a"}),
    ("understand.forecasts", {"model": "mdl_a"}),
    ("build.marketplace", {}),
    ("build.marketplace", {"market_view": "Installed"}),
    ("build.template", {"ref": "notification/slack-message"}),
    ("build.upgrade", {"id": "job_a"}),
    ("build.import_crontab", {}),
    ("build.import_jobs", {}),
    ("build.import_jobs", {"import_system": "systemd"}),
    ("govern.people", {}),
    ("govern.people", {"person": "ann"}),
    ("govern.people", {"people_view": "Roles"}),
    ("govern.people", {"people_view": "Keys", "key": "ci"}),
    ("govern.compliance", {}),
]


@pytest.mark.parametrize(("name", "params"), ALL)
def test_a_page_renders_without_errors_and_describes_its_charts_and_tables(
    pages: Any, name: str, params: dict[str, str]
) -> None:
    app = pages.open(name, **params)
    assert not app.exception
    assert not app.error
    kinds = (
        "vega_lite_chart",
        "echarts_chart",
        "plotly_chart",
        "dataframe",
        "arrow_table",
        "table",
    )
    drawn = [element for kind in kinds for element in app.get(kind)]
    assert [element for element in drawn if not element.proto.alt.strip()] == []


def test_every_chart_and_table_call_passes_alt_text() -> None:
    silent = [
        f"{file.name}:{call.lineno}"
        for folder in ("pages", "app/console")
        for file in (ROOT / folder).rglob("*.py")
        for call in ast.walk(ast.parse(file.read_text(encoding="utf-8")))
        if isinstance(call, ast.Call)
        and isinstance(call.func, ast.Attribute)
        and (call.func.attr.endswith("_chart") or call.func.attr in ("dataframe", "table"))
        and "alt" not in {keyword.arg for keyword in call.keywords}
    ]
    assert silent == []
