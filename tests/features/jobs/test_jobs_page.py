"""Tests of the job list and of the page of one job."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from streamlit.testing.v1 import AppTest

from app.api.problems import answer, failure
from engine.model.runs.execution import AttemptOutcome
from pages.jobs.bulk import ACTIONS
from pages.jobs.jobs import SORTS
from tests.kit.page_node import (
    BAD_GATEWAY,
    PageNode,
    assert_rendered,
    field,
    press,
    texts,
    unescaped_texts,
)
from tests.kit.shapes import declared

pytestmark = pytest.mark.slow

AT = "2026-11-25T14:30:00Z"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def select(app: AppTest, jobs: list[Any], row: int) -> AppTest:
    """Select a row of the table that lists exactly these jobs."""
    key = f"jobs_table_{hash(''.join(job['id'] for job in jobs))}"
    app.session_state[key] = {"selection": {"rows": [row], "columns": []}}
    assert "**1** selected" in texts(app.run())
    return app


def listed(app: AppTest) -> list[str]:
    return app.dataframe[0].value["job"].tolist()


def test_bulk_action_needs_confirmation(node: PageNode) -> None:
    jobs = [node.create_job(name, namespace="confirm") for name in ("backup", "invoices")]
    app = node.pages.open("jobs.jobs", ns="confirm")
    assert app.button(key="bulk_delete").disabled
    press(select(app, jobs, 1), "Delete")
    assert "**invoices**" in texts(app)
    assert "**backup**" not in texts(app)
    assert node.client.jobs.list(namespace="confirm").first()["total"] == 2


def test_selection_does_not_move_to_another_job_when_the_list_changes(node: PageNode) -> None:
    job = node.create_job("backup", namespace="moving")
    app = select(node.pages.open("jobs.jobs", ns="moving"), [job], 0)
    node.create_job("another", namespace="moving")
    assert "**another**" not in texts(press(app, "Delete"))
    assert listed(app) == ["another", "backup"]


def test_bulk_change_is_previewed_applied_and_undone(node: PageNode) -> None:
    job = node.create_job("moved")
    app = node.pages.open_part("jobs.jobs", "confirm_bulk_action", ACTIONS[1], [job])
    app.text_input(key="bulk_timezone").set_value("Asia/Tokyo").run()
    assert app.dataframe[0].value["then"].tolist() == ["Asia/Tokyo"]
    assert node.client.jobs.read(job["id"])["timezone"] == "UTC"
    press(app, "Change · 1 job")
    assert node.client.jobs.read(job["id"])["timezone"] == "Asia/Tokyo"

    node.wait_for_history()
    listing = node.pages.open("jobs.jobs")
    listing.session_state["bulk_done"] = app.session_state["bulk_done"]
    press(listing.run(), "Undo")
    assert node.client.jobs.read(job["id"])["timezone"] == "UTC"


def test_jobs_are_filtered_by_tag_and_sorted(node: PageNode) -> None:
    tags = {"team": "data", "tier": "1"}
    node.create_job("first", tags=tags)
    node.create_job("second", tags=tags)
    node.create_job("third", tags={"team": "data"})
    app = node.pages.open("jobs.jobs", jobs_tag="team:data, tier:1", jobs_sort="Newest")
    assert listed(app) == ["second", "first"]
    assert list(app.dataframe[0].value["tags"][0]) == ["team:data", "tier:1"]


def test_failing_filter_lists_enabled_jobs_that_have_not_recovered(node: PageNode) -> None:
    for name in ("broken", "disabled", "recovered"):
        job = node.create_job(name, namespace="failing", enabled=name != "disabled")
        node.finished_run(job)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    app = node.pages.open("jobs.jobs", ns="failing", jobs_state="failing")
    assert listed(app) == ["broken"]
    others = node.client.request("GET", "/api/v1/jobs", {"namespace": "failing", "failing": False})
    assert [job["name"] for job in others["jobs"]] == ["disabled", "recovered"]


def test_every_offered_sort_order_exists_in_the_api() -> None:
    parameters = declared()["/api/v1/jobs"]["get"]["parameters"]
    (sort,) = (parameter["schema"] for parameter in parameters if parameter["name"] == "sort")
    assert set(SORTS) <= set(sort["enum"])


def test_changing_a_filter_resets_pagination(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("pages.jobs.jobs.PAGE_SIZE", 1)
    for name in ("a", "b"):
        node.create_job(name, namespace="paged", tags={"team": "web"})
    app = node.pages.open("jobs.jobs", ns="paged")
    assert listed(press(app, "Next")) == ["b"]
    assert listed(field(app, "Tag").set_value("team:web").run()) == ["a"]
    press(app, "Next").selectbox(key="jobs_sort").set_value("next_run").run()
    assert "page 1" in texts(app)


def test_invalid_tag_filter_is_explained(node: PageNode) -> None:
    assert "**Tag:** team has no colon" in texts(node.pages.open("jobs.jobs", jobs_tag="team"))
    app = node.pages.open("jobs.jobs", jobs_tag=":x")
    assert not app.exception
    assert app.error[0].value.count("has no key") == 1
    assert field(app, "Tag").value == ":x"


def test_run_now_needs_confirmation(node: PageNode) -> None:
    job = node.create_job("run-now")
    press(node.pages.open("jobs.job", id=job["id"]), "Run now")
    assert not node.door.store.view.open_executions()
    press(node.pages.open_part("jobs.job", "_confirm_run", job), "Run")
    assert [run.job_id for run in node.door.store.view.open_executions()] == [job["id"]]


def test_idempotency_key_is_reused_only_after_no_response(node: PageNode) -> None:
    job = node.create_job("disabled", enabled=True)
    app, path = node.pages.open("jobs.job", id=job["id"]), f"jobs/{job['id']}/disable"
    with node.overriding("POST", path, BAD_GATEWAY):
        assert "No response" in press(app, "Disable").error[0].value
    with node.overriding("POST", path, failure("FORBIDDEN", "not yours")):
        assert "not yours" in press(app, "Disable").error[0].value
    press(app, "Disable")
    assert not node.client.jobs.read(job["id"])["enabled"]
    lost, refused, accepted = (
        sent.headers["Idempotency-Key"] for sent in node.requests("POST", path)
    )
    assert lost == refused != accepted


def test_rollback_restores_the_displayed_version(node: PageNode) -> None:
    job = node.create_job("rolled-back", description="old")
    node.client.jobs.patch(job["id"], {"description": "new"})
    node.wait_for_history()
    press(node.pages.open("jobs.job", id=job["id"], job_tab="Versions"), "Roll back to version 1")
    assert node.client.jobs.read(job["id"])["description"] == "old"


def test_why_tab_accepts_every_displayed_time_format_and_rejects_others(node: PageNode) -> None:
    job = node.create_job("why")["id"]
    formats = ["2026-11-25 14:30", "2026-11-25 14:30:00 UTC", "Wed 25 Nov 2026, 14:30", AT]
    for params in ({}, *({"why_at": written} for written in formats)):
        assert_rendered(node.pages.open("jobs.job", id=job, job_tab="Troubleshoot", **params))
    fires = node.client.jobs.next_fires(job) | {"past": [AT]}  # a new job has none
    with node.overriding("GET", f"jobs/{job}/next", answer(fires)):
        app = node.pages.open("jobs.job", id=job, job_tab="Troubleshoot", why_at="after lunch")
    assert "is not a time" in texts(app)
    assert app.selectbox(key="why_at").options[-1] == "2026-11-25 14:30:00"
    times = [sent.query_params.get("at") for sent in node.requests("GET", f"jobs/{job}/why")]
    assert times == [None, AT, AT, AT, AT]


def test_switch_sets_the_opposite_of_the_state_that_the_user_saw(node: PageNode) -> None:
    job = node.create_job("switched", namespace="switch", enabled=True)
    app = node.pages.open("jobs.jobs", ns="switch")
    for _ in range(2):  # the second click comes from a page that is out of date
        app.session_state["_jobs_switched"] = job
        assert app.run().dataframe[0].value["enabled"][0].endswith("Off")
    assert not node.client.jobs.read(job["id"])["enabled"]


def test_upcoming_lists_the_enabled_jobs_of_the_namespace_by_next_run(node: PageNode) -> None:
    schedules = {"a-later": "@at 2099-01-01T00:00:00Z", "b-sooner": "@daily", "c": "@manually"}
    for name, schedule in schedules.items():
        node.create_job(name, namespace="soon", schedule=schedule, enabled=True)
    node.create_job("disabled", namespace="soon", enabled=False)
    assert listed(node.pages.open("jobs.upcoming", ns="soon")) == ["b-sooner", "a-later"]


def test_overview_shows_the_target_the_last_error_and_who_is_alerted(node: PageNode) -> None:
    job = node.create_job("summary", namespace="summary", enabled=True)
    run = node.finished_run(job, response='{"message": "disk full"}')
    app = node.pages.open("jobs.job", id=job["id"])
    assert_rendered(app)
    for expected in (job["webhook"]["url"], "disk full", "No alerts are sent", "02:30:00"):
        assert expected in texts(app)
    press(app, "Open the failed run")
    assert node.pages.went[-1] == ("execution", {"id": run})

    node.finished_run(job, AttemptOutcome.SUCCESS)
    for namespace in ("summary", "unrelated"):
        node.client.channels.create({"name": "ops", "namespace": namespace, "address": "http://a"})
    shown = unescaped_texts(node.pages.open("jobs.job", id=job["id"]))
    assert "a later run succeeded" in shown
    assert "summary/ops" in shown
    assert "unrelated/ops" not in shown


@pytest.mark.parametrize(
    "target",
    [
        {"webhook": {"url": "http://a/b", "body": "hi"}},
        {"dispatch": {"type": "command", "command": {"run": "date"}}},
    ],
)
def test_definition_leaves_out_default_values(node: PageNode, target: dict[str, Any]) -> None:
    document = {"name": next(iter(target)), "namespace": "short", "schedule": "@daily"}
    document |= {**target, "retry_policy": {"max_attempts": 7}, "enabled": True}
    job = node.client.jobs.create(document)
    app = node.pages.open("jobs.job", id=job["id"], job_tab="Definition")
    assert yaml.safe_load(app.code[0].value) == document
    assert "Comments" not in texts(app)
    assert "concurrency" in app.toggle[0].set_value(True).run().code[0].value


def test_former_tab_name_opens_the_tab_that_replaced_it(node: PageNode) -> None:
    node.pages.open("jobs.job", id="job_1", job_tab="Why", why_at=AT)
    assert node.pages.went[-1] == ("job", {"id": "job_1", "job_tab": "Troubleshoot", "why_at": AT})


def test_pauses_and_backfills_are_filtered_by_namespace(node: PageNode) -> None:
    for namespace in ("east", "west"):
        job = node.create_job("held", namespace=namespace, enabled=True)
        node.client.jobs.start_backfill(
            job["id"], {"from": AT, "until": "2026-11-27T00:00:00Z", "which": "all"}
        )
        node.client.pauses.jobs({"scope": f"job:{job['id']}"})
    for page in ("pauses.pauses", "backfills.catch_up"):
        assert listed(node.pages.open(page, ns="east")) == ["east/held"]
    assert node.pages.open(page, job="west/held").selectbox(key="backfill_job").value == "west/held"


def test_a_missed_ping_is_not_offered_for_backfilling(node: PageNode) -> None:
    missed = [{"namespace": "default", "is_heartbeat": True}]
    with node.overriding("GET", "missed", answer({"missed": missed, "fires": 1, "more": False})):
        assert "None. A run is missed if" in texts(node.pages.open("backfills.catch_up"))


def test_an_interval_heartbeat_shows_its_next_ping_and_no_offset(node: PageNode) -> None:
    heartbeat = {"type": "heartbeat", "heartbeat": {}}
    job = node.create_job("pinged", schedule="@every 24h", dispatch=heartbeat, enabled=True)
    table = node.pages.open("jobs.jobs", jobs_q="pinged").dataframe[0].value
    assert table["schedule"].tolist() == ["Every 24 hours"]
    shown = texts(node.pages.open("jobs.job", id=job["id"]))
    assert "The next ping is expected" in shown
    assert "offset" not in shown
