"""Tests that every page renders and gives its charts and tables alternative text."""

from __future__ import annotations

import ast
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).parents[3]
ALL = [
    ("overview.overview", {}),
    ("jobs.jobs", {}),
    ("jobs.job", {"id": "job_a"}),
    ("jobs.job", {"id": "job_a", "job_tab": "Statistics"}),
    ("executions.executions", {}),
    ("executions.execution", {"id": "exe_a"}),
    ("executions.again", {"id": "exe_a"}),
    ("overview.timeline", {}),
    ("overview.calendar", {}),
    ("overview.live", {}),
    ("jobs.job", {"id": "job_a", "job_tab": "Why"}),
    ("pauses.pauses", {}),
    ("targets.targets", {}),
    ("triggers.triggers", {}),
    ("subscriptions.subscriptions", {}),
    ("fleet.fleet", {"cluster": "eu"}),
    ("fleet.fleet", {"fleet_view": "Upgrades"}),
    ("fleet.fleet", {"fleet_view": "Baselines"}),
    ("regions.regions", {}),
    ("regions.regions", {"regions_of": "us"}),
    ("gitops.repositories", {}),
    ("backups.backups", {}),
    ("regions.conflicts", {}),
    ("regions.conflicts", {"conflict": "gone"}),
    ("cold_storage.depots", {}),
    ("plugins.plugins", {}),
    ("autoscaling.capacity", {}),
    ("chaos.experiments", {}),
    ("chaos.experiments", {"experiment": "default/slow"}),
    ("calendars.calendars", {}),
    ("webhook_studio.webhooks", {}),
    ("webhook_studio.webhooks", {"capture": "1798129073473441-chronos-1"}),
    ("secrets.secrets", {}),
    ("resources.resources", {}),
    ("resources.resources", {"kind": "Rotas"}),
    ("resources.resources", {"id": "rota/default/week"}),
    ("resources.resources", {"id": "secret/default/slack"}),
    ("resources.resources", {"id": "robot/default/r2"}),
    ("resources.resources", {"new": "rule"}),
    ("resources.resources", {"new": "baseline"}),
    ("quotas.namespaces", {}),
    ("notifications.notifications", {}),
    ("backfills.catch_up", {}),
    ("cluster.cluster", {}),
    ("jobs.editor", {}),
    ("jobs.editor", {"id": "job_a"}),
    ("sql.sql", {}),
    ("sql.sql", {"query": "lateness-by-minute"}),
    ("jobs.editor", {"writes": "weekly"}),
    ("reports.reports", {}),
    ("reports.reports", {"reports_view": "Written by jobs"}),
    ("anomalies.anomalies", {}),
    ("anomalies.anomalies", {"job": "job_a"}),
    ("anomalies.anomalies", {"job": "job_a", "detector": "level_shift"}),
    ("anomalies.anomalies", {"finding": "fin_a"}),
    ("costs.costs", {}),
    ("costs.costs", {"cost_why": "true", "cost_savings": "true", "cost_group": "Job"}),
    ("advice.schedules", {}),
    ("advice.schedules", {"job": "job_a"}),
    ("advice.schedules", {"schedules_view": "Crowded minutes"}),
    ("forecasts.forecasts", {}),
    ("forecasts.forecasts", {"job": "job_a"}),
    ("forecasts.forecasts", {"model": "mdl_a"}),
    ("templates.marketplace", {}),
    ("templates.marketplace", {"market_view": "Installed"}),
    ("templates.template", {"ref": "notification/slack-message"}),
    ("templates.upgrade", {"id": "job_a"}),
    ("imports.import_crontab", {}),
    ("imports.import_jobs", {}),
    ("imports.import_jobs", {"import_system": "systemd"}),
    ("access.people", {}),
    ("access.people", {"person": "ann"}),
    ("access.people", {"people_view": "Roles"}),
    ("access.people", {"people_view": "Keys", "key": "ci"}),
    ("compliance.compliance", {}),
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
        and ast.unparse(call.func.value) not in ("descriptions", "figures")  # these draw nothing
        and "alt" not in {keyword.arg for keyword in call.keywords}
    ]
    assert silent == []
