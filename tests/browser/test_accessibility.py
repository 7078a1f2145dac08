"""Tests that no console page violates WCAG A or AA in either theme.

Pages that another browser test checks with more content are not repeated here. All pages have the
same sidebar, so only the first two include it.
"""

from __future__ import annotations

import pytest
from playwright.sync_api import Page

from tests.kit.browser import accessibility_violations
from tests.kit.cluster import Node, wait_for
from tests.kit.console import navigate
from tests.kit.features.templates import install_outdated_digest

pytestmark = [pytest.mark.browser, pytest.mark.analytics]


@pytest.fixture(scope="module")
def names(node: Node, ended: dict[str, str]) -> dict[str, str]:
    """IDs from the loaded demo with anomalies and models, an outdated job and a failed run."""
    node.request("POST", "/api/v1/demo?history=40d")
    rows = {"sql": "SELECT count(*) FROM executions WHERE job_name = 'report-build'"}
    wait_for(
        lambda: node.request("POST", "/api/v1/sql", json=rows)["rows"][0][0] == 40 * 24,
        what="the history is exported",
    )
    node.request("POST", "/api/v1/models/train", json={"job": "demo/report-build"})
    behind = install_outdated_digest(node, "behind")
    wait_for(
        lambda: node.request("GET", "/api/v1/models?job=demo/report-build")["models"],
        what="the models are trained",
    )
    wait_for(lambda: node.request("GET", "/api/v1/findings")["findings"], what="findings")
    finding = node.request("GET", "/api/v1/findings")["findings"][0]
    # The frequent jobs have run by now. More runs would only redraw pages and repeat the analysis.
    for job in node.request("GET", "/api/v1/jobs?namespace=demo&limit=1000")["jobs"]:
        if job["enabled"] and job["schedule"].startswith(("@every", "*")):
            node.request("POST", f"/api/v1/jobs/{job['id']}/disable")
    return {
        "job": node.request("GET", "/api/v1/jobs/demo/report-build")["id"],
        "execution": ended["execution"],
        "behind": behind["id"],
        "finding": finding["id"],
    }


@pytest.mark.parametrize(
    "path",
    [
        "",
        "jobs",
        "job?id={job}",
        "editor",
        "editor?id={job}",
        "editor?writes=weekly",
        "editor?id={job}&view=YAML",
        "workflow",
        "calendars",
        "secrets",
        "connections",
        "resources",
        "resources?new=rule",
        "people",
        "executions",
        "execution?id={execution}",
        "replay",
        "replay?id={execution}&step=5&breakpoint=3&watch=attempt",
        "timeline",
        "explore",
        "explore?view_kind=series",
        "notifications",
        "executions?executions_live=true",
        "channels",
        "channels?tab=rules",
        "triggers?view=event_log",
        "anomalies",
        "anomalies?finding={finding}",
        "anomalies?job={job}",
        "forecasts",
        "capacity",
        "schedules",
        "schedules?job={job}",
        "schedules?schedules_view=Crowded+minutes&schedules_off=true",
        "reports",
        "reports?reports_tab=Scheduled",
        "marketplace",
        "marketplace?market_view=Installed",
        "template?ref=notification%2Fslack-message",
        "template?job={behind}&version=newest",
        "sql",
        "sql?query=lateness-by-hour",
        "cluster",
        "cluster?tab=workers",
        "backups",
        "audit",
        "namespaces",
        "policies",
        "policies?tab=compliance",
        "subscriptions",
        "fleet",
        "triggers",
        "costs",
        "targets",
    ],
)
def test_page_has_no_accessibility_violations(
    console: str, tab: Page, names: dict[str, str], path: str
) -> None:
    navigate(tab, f"{console}/{path.format(**names)}")
    assert not accessibility_violations(tab, sidebar=path in ("", "jobs"))


def test_job_statistics_have_no_accessibility_violations(
    console: str, tab: Page, names: dict[str, str]
) -> None:
    navigate(tab, f"{console}/job?id={names['job']}&job_tab=Runs&runs_view=Statistics")
    assert not accessibility_violations(tab)
