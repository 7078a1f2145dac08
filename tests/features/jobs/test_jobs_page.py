"""Tests of the job list and of the page of one job."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from streamlit.testing.v1 import AppTest

from app.api.problems import answer, failure
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.findings import RecordFindings
from tests.engine.history.events import make_finding
from tests.kit.page_node import (
    BAD_GATEWAY,
    PageNode,
    assert_rendered,
    field,
    press,
    texts,
    unescaped_texts,
)
from tests.kit.panels import panel_params
from tests.kit.tables import Table, table_of

pytestmark = pytest.mark.slow

AT = "2026-11-25T14:30:00Z"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def jobs_table(node: PageNode, **params: str) -> Table:
    return table_of(node.pages.open("jobs.jobs", **params), "jobs")


def listed(app: AppTest) -> list[str]:
    return table_of(app, "jobs")["Job"]


def test_a_bulk_action_is_confirmed_and_applies_to_the_rows_that_were_drawn(node: PageNode) -> None:
    jobs = [node.create_job(name, namespace="confirm") for name in ("backup", "invoices")]
    drawn = jobs_table(node, ns="confirm")
    node.create_job("another", namespace="confirm")
    app = drawn.act("Delete", jobs[1]["id"])
    assert "confirm/invoices" in texts(app)
    assert listed(app) == ["another", "backup", "invoices"]
    node.client.jobs.patch(jobs[1]["id"], {"name": "renamed"})
    node.create_job("invoices", namespace="confirm")
    assert listed(press(app, "Delete · 1 job")) == ["another", "backup", "invoices"]
    assert jobs[1]["id"] not in table_of(app, "jobs").ids


def test_deleted_jobs_return_with_undo_or_from_their_filter(node: PageNode) -> None:
    ids = [node.create_job(name, namespace="undone")["id"] for name in "ab"]
    app = press(jobs_table(node, ns="undone").act("Delete"), "Delete · 2 jobs")
    assert listed(app) == []
    assert table_of(press(app, "Undo"), "jobs").ids == ids

    node.client.jobs.delete(ids[0])
    app = node.pages.open("jobs.jobs", ns="undone", jobs_state="deleted")
    press(table_of(app, "deleted_jobs").act("Restore"), "Restore 1 job")
    assert table_of(app, "deleted_jobs").ids == []
    assert jobs_table(node, ns="undone").ids == ids


def test_the_list_opens_on_its_answer_with_trouble_first(node: PageNode) -> None:
    node.create_job("a-off", namespace="trouble")
    node.create_job("b-fine", namespace="trouble", enabled=True)
    node.finished_run(node.create_job("c-broken", namespace="trouble", enabled=True))
    app = node.pages.open("jobs.jobs", ns="trouble")
    assert listed(app) == ["c-broken", "b-fine", "a-off"]
    assert "1 of 3 jobs is failing." in unescaped_texts(app)
    runs = node.pages.open("executions.executions", ns="trouble")
    assert "One run has ended, with the status failed." in unescaped_texts(runs)
    assert table_of(runs, "runs").data["sort"] == "-completed_at"


def test_bulk_change_is_previewed_applied_and_undone(node: PageNode) -> None:
    job = node.create_job("moved", namespace="changed")
    app = jobs_table(node, ns="changed").act("Change")
    app.text_input(key="bulk_timezone").set_value("Asia/Tokyo").run()
    assert table_of(app, "bulk_preview")["After"] == ["Asia/Tokyo"]
    assert node.client.jobs.read(job["id"])["timezone"] == "UTC"
    press(app, "Change · 1 job")
    assert node.client.jobs.read(job["id"])["timezone"] == "Asia/Tokyo"
    press(app, "Undo")
    assert node.client.jobs.read(job["id"])["timezone"] == "UTC"


def test_find_and_replace_changes_only_what_its_preview_showed(node: PageNode) -> None:
    hosts = {"a": "old.test", "b": "old.test", "c": "other.test"}
    ids = [
        node.create_job(name, namespace="hosts", webhook={"url": f"http://{host}/{name}"})["id"]
        for name, host in hosts.items()
    ]
    app = jobs_table(node, ns="hosts").act("Find and replace")
    field(app, "Find").set_value("old.test")
    field(app, "Replace with").set_value("new.test").run()
    assert table_of(app, "bulk_preview")["After"] == ["http://new.test/a", "http://new.test/b"]
    for edited in ids[1:]:
        node.client.jobs.patch(edited, {"webhook": {"url": "http://old.test/unseen"}})
    press(app, "Find and replace · 2 jobs")
    urls = [node.client.jobs.read(identity)["webhook"]["url"] for identity in ids]
    assert urls == ["http://new.test/a", "http://old.test/unseen", "http://old.test/unseen"]
    assert "hosts/b** was edited meanwhile" in texts(app)


def test_paused_jobs_are_marked_and_resumed_together(node: PageNode) -> None:
    jobs = [node.create_job(name, namespace="resume", enabled=True) for name in "abc"]
    press(
        jobs_table(node, ns="resume").act("Pause", jobs[0]["id"], jobs[1]["id"]),
        "Pause for 1 hour · 2 jobs",
    )
    drawn = jobs_table(node, ns="resume")
    assert [cell[0].get("tooltip", "")[:12] for cell in drawn.parts("Health")] == [
        *["Paused until"] * 2,
        "",
    ]
    app = drawn.act("Resume")
    for job in jobs[1:]:
        node.client.pauses.create({"scope": f"job:{job['id']}", "note": "do not run"})
    assert "resume/b** has another pause" in texts(press(app, "Resume · 2 jobs"))
    pauses = node.client.pauses.list(past=True)["pauses"]
    assert [pause["until"] for pause in pauses if pause["note"]] == [None, None]
    assert table_of(app, "jobs")["Health"] == ["paused", "paused", "healthy"]


def test_one_selected_job_runs_with_its_inputs_and_a_selection_is_exported(node: PageNode) -> None:
    job = node.create_job("day", namespace="inputs", inputs=[{"name": "day", "default": "today"}])
    app = jobs_table(node, ns="inputs").act("Run now")
    field(app, "day").set_value("monday")
    press(app, "Run now · 1 job")
    (run,) = node.api_node.store.view.open_executions(job["id"])
    assert node.client.executions.read(run.id)["context"]["inputs"] == {"day": "monday"}
    node.client.executions.cancel(run.id)
    assert table_of(app, "jobs").act("Export").get("download_button")


def test_a_row_and_the_job_page_show_an_anomaly_and_all_recent_runs(node: PageNode) -> None:
    job = node.create_job("odd", namespace="hub", enabled=True)
    runs = [
        node.finished_run(job, outcome)
        for outcome in (AttemptOutcome.FAILED, AttemptOutcome.SUCCESS)
    ]
    finding = make_finding(job_id=job["id"])
    node.api_node.store.apply(RecordFindings(findings=(finding,)))
    row = jobs_table(node, ns="hub")
    assert row.texts("Health") == [["healthy", "anomaly"]]
    assert row.links("Health") == [("anomalies", {"finding": finding.id})]
    ((bars,),) = row.parts("Recent runs")
    assert {bar["link"]["params"]["id"] for bar in bars["bars"]} == set(runs)
    assert bars["text"].startswith("1 of the last 2 runs succeeded")
    page = node.pages.open("jobs.job", id=job["id"])
    assert panel_params(page, "Open the anomaly") == [{"finding": finding.id}]


def test_jobs_are_filtered_by_tag_and_sorted(node: PageNode) -> None:
    tags = {"team": "data", "tier": "1"}
    node.create_job("first", tags=tags)
    node.create_job("second", tags=tags)
    node.create_job("third", tags={"team": "data"})
    app = node.pages.open("jobs.jobs", jobs_tag="team:data, tier:1", sort="-name")
    assert listed(app) == ["second", "first"]


def test_the_tooltip_of_a_name_says_what_the_job_does(node: PageNode) -> None:
    fields = {"namespace": "purposes", "tags": {"chronos-demo": "true"}}
    command = {"type": "command", "command": {"run": "cd /srv\n./backup.sh"}}
    node.create_job("a", description="Sends the invoices.", **fields)
    node.create_job("b", webhook={"url": "https://example.com/sync", "method": "POST"}, **fields)
    node.create_job("c", dispatch=command, **fields)
    assert [cell[0]["tooltip"] for cell in jobs_table(node, ns="purposes").parts("Job")] == [
        "a\nSends the invoices.",
        "b\nPOST example.com/sync",
        "c\ncd /srv ./backup.sh",
    ]


def test_failing_filter_lists_enabled_jobs_that_have_not_recovered(node: PageNode) -> None:
    for name in ("broken", "disabled", "recovered"):
        job = node.create_job(name, namespace="failing", enabled=name != "disabled")
        node.finished_run(job)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    app = node.pages.open("jobs.jobs", ns="failing", jobs_state="failing")
    assert listed(app) == ["broken"]
    others = node.client.request("GET", "/api/v1/jobs", {"namespace": "failing", "failing": False})
    assert [job["name"] for job in others["jobs"]] == ["disabled", "recovered"]


def test_every_column_that_offers_an_order_can_be_sorted(node: PageNode) -> None:
    node.finished_run(node.create_job("sorted"))
    for page, key in (("jobs.jobs", "jobs"), ("executions.executions", "runs")):
        table = table_of(node.pages.open(page), key)
        for sort in filter(None, (column["sort"] for column in table.data["columns"])):
            assert table.send(sort=f"-{sort}").ids
    assert "cannot be sorted by luck" in texts(node.pages.open("jobs.jobs", sort="luck"))


def test_changing_a_filter_resets_pagination(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("pages.jobs.jobs.PAGE_SIZE", 1)
    for name in ("a", "b"):
        node.create_job(name, namespace="paged", tags={"team": "web"})
    app = node.pages.open("jobs.jobs", ns="paged")
    first = table_of(app, "jobs")
    assert first.send(next=first.data["next"])["Job"] == ["b"]
    assert listed(field(app, "Tag").set_value("team:web").run()) == ["a"]
    assert first.send(next=first.data["next"]).send(sort="next_run").data["first"] == 0
    everything = first.send(select_all=True).data["everything"]["items"]
    assert [item["label"] for item in everything] == ["paged/a", "paged/b"]


def test_invalid_tag_filter_is_explained(node: PageNode) -> None:
    assert "**Tag:** team has no colon" in texts(node.pages.open("jobs.jobs", jobs_tag="team"))
    app = node.pages.open("jobs.jobs", jobs_tag=":x")
    assert not app.exception
    assert app.error[0].value.count("has no key") == 1
    assert field(app, "Tag").value == ":x"


def test_run_now_needs_confirmation(node: PageNode) -> None:
    job = node.create_job("run-now")
    press(node.pages.open("jobs.job", id=job["id"]), "Run now")
    assert not node.api_node.store.view.open_executions()
    press(node.pages.open_part("jobs.job_actions", "_confirm_run", job), "Run")
    assert [run.job_id for run in node.api_node.store.view.open_executions()] == [job["id"]]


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
        assert_rendered(
            node.pages.open("jobs.job", id=job, job_tab="Runs", runs_view="Troubleshoot", **params)
        )
    fires = node.client.jobs.next_fires(job) | {"past": [AT]}  # a new job has none
    with node.overriding("GET", f"jobs/{job}/next", answer(fires)):
        app = node.pages.open(
            "jobs.job", id=job, job_tab="Runs", runs_view="Troubleshoot", why_at="after lunch"
        )
    assert "is not a time" in texts(app)
    assert app.selectbox(key="why_at").options[-1] == "Wed 25 Nov 2026, 14:30"
    times = [sent.query_params.get("at") for sent in node.requests("GET", f"jobs/{job}/why")]
    assert times == [None, AT, AT, AT, AT]


def test_switch_sets_the_opposite_of_the_state_that_the_user_saw(node: PageNode) -> None:
    job = node.create_job("switched", namespace="switch", enabled=True)
    drawn = jobs_table(node, ns="switch")
    for _ in range(2):  # the second click comes from a page that is out of date
        drawn.act(drawn.parts("On")[0][0]["action"])
        assert not node.client.jobs.read(job["id"])["enabled"]

    drawn = jobs_table(node, ns="switch")
    node.client.jobs.patch(job["id"], {"description": "unseen"})
    assert "was edited meanwhile" in texts(drawn.act(drawn.parts("On")[0][0]["action"]))
    assert not node.client.jobs.read(job["id"])["enabled"]


def test_upcoming_lists_the_enabled_jobs_of_the_namespace_by_next_run(node: PageNode) -> None:
    schedules = {"a-later": "@at 2099-01-01T00:00:00Z", "b-sooner": "@daily", "c": "@manually"}
    for name, schedule in schedules.items():
        node.create_job(name, namespace="soon", schedule=schedule, enabled=True)
    node.create_job("disabled", namespace="soon", enabled=False)
    params = {"jobs_state": "enabled", "sort": "next_run"}
    assert table_of(node.pages.open("jobs.jobs", ns="soon", **params), "jobs")["Job"] == [
        "b-sooner",
        "a-later",
        "c",
    ]


def test_overview_shows_the_target_the_last_error_and_who_is_alerted(node: PageNode) -> None:
    job = node.create_job("summary", namespace="summary", enabled=True)
    run = node.finished_run(job, response='{"message": "disk full"}')
    app = node.pages.open("jobs.job", id=job["id"])
    assert_rendered(app)
    for expected in (job["webhook"]["url"], "disk full", "No alerts are sent", ", 02:30"):
        assert expected in texts(app)
    assert panel_params(app, "Open the run") == [{"id": run}]

    node.finished_run(job, AttemptOutcome.SUCCESS)
    for namespace in ("summary", "unrelated"):
        node.client.channels.create({"name": "ops", "namespace": namespace, "address": "http://a"})
    shown = unescaped_texts(node.pages.open("jobs.job", id=job["id"]))
    assert "A later run succeeded" in shown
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


def test_pauses_and_backfills_are_filtered_by_namespace(node: PageNode) -> None:
    for namespace in ("east", "west"):
        job = node.create_job("held", namespace=namespace, enabled=True)
        node.client.jobs.start_backfill(
            job["id"], {"from": AT, "until": "2026-11-27T00:00:00Z", "which": "all"}
        )
        node.client.pauses.create({"scope": f"job:{job['id']}"})
    assert table_of(node.pages.open("jobs.jobs", jobs_state="paused", ns="east"), "pauses")[
        "Scope"
    ] == ["east/held"]
    assert table_of(node.pages.open("work.work", ns="east"), "repairs")["Work"] == ["east/held"]


def test_an_interval_heartbeat_shows_its_next_ping_and_no_offset(node: PageNode) -> None:
    heartbeat = {"type": "heartbeat", "heartbeat": {}}
    job = node.create_job("pinged", schedule="@every 24h", dispatch=heartbeat, enabled=True)
    assert jobs_table(node, jobs_q="pinged")["Schedule"] == ["Every 24 hours"]
    shown = texts(node.pages.open("jobs.job", id=job["id"]))
    assert "The next ping is due" in shown
    assert "offset" not in shown
