"""Tests for the page that previews and imports jobs from other schedulers."""

from __future__ import annotations

from typing import Any

from streamlit.testing.v1 import AppTest

from app.client.errors import ApiError
from tests.features.imports.test_import_history_pages import page_text, press, upload

TIMES = ["2027-01-01T02:00:00Z"]
ITEM = {
    "name": "shop/cleanup",
    "schedule": "0 2 * * *",
    "outcome": "equal",
    "job": "default/cleanup",
    "differs": [],
    "changes": [],
    "conflicts": [],
    "notes": [],
    "reason": "",
    "hint": "",
    "next": TIMES,
    "next_there": TIMES,
}
REFUSED = {"outcome": "refused", "job": None, "reason": "never fires", "hint": "a day that exists"}
REPORT = {
    "system": "kubernetes",
    "created": 0,
    "updated": 0,
    "counts": {"equal": 1, "differs": 0, "refused": 1, "known": 0},
    "remarks": ["before you import, name the connection"],
    "items": [ITEM, ITEM | {"name": "shop/never"} | REFUSED],
}


def opened(pages: Any, client: Any, system: str) -> AppTest:
    client.answers |= {"import_jobs": REPORT, "resources": []}
    at: AppTest = pages.open("imports.import_jobs", import_system=system)
    return at


def test_the_page_shows_the_export_command_of_the_source_system(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Kubernetes")
    assert "kubectl get cronjobs" in at.code[0].value
    assert recorder.called("import_jobs") == []


def test_items_are_previewed_before_jobs_are_created(pages: Any, recorder: Any) -> None:
    at = upload(opened(pages, recorder, "systemd"), "[Timer]\n", "units.txt")
    at = at.segmented_control(key="import_runner").set_value("host").run(timeout=30)
    at = at.text_input(key="import_host").set_value("db1").run(timeout=30)
    assert at.dataframe[0].value["is"].tolist() == [["the same"], ["not carried over"]]
    assert "before you import" in page_text(at)
    assert all(options["dry_run"] for _, options in recorder.called("import_jobs"))
    press(at, "Create 1 job")
    (system, data), options = recorder.called("import_jobs")[-1]
    assert (system, data, options["host"]) == ("systemd", b"[Timer]\n", "db1")
    assert "dry_run" not in options
    assert options["idempotency_key"]
    assert pages.went == [("jobs", {"jobs_tag": "source:systemd"})]


def test_an_unreadable_file_shows_an_error(pages: Any, recorder: Any, refusal: ApiError) -> None:
    at = opened(pages, recorder, "Kubernetes")
    recorder.refuse("import_jobs", refusal)
    at = upload(at, "hello", "a.yaml")
    assert "two faults" in page_text(at)
    assert not at.dataframe


def test_a_conflict_shows_both_values(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Kubernetes")
    change = {"field": "schedule", "here": "0 3 * * *", "there": "0 4 * * *"}
    conflict = {"outcome": "conflict", "changes": [change | {"field": "timeout"}]}
    counts = {"equal": 0, "differs": 0, "refused": 0, "known": 0, "conflict": 1}
    item = ITEM | conflict | {"conflicts": [change]}
    recorder.answers |= {"import_jobs": REPORT | {"counts": counts, "items": [item]}}
    at = upload(at, "kind: CronJob\n", "a.yaml")
    rows = at.dataframe[1].value
    assert rows["taken from"].tolist() == ["there", "here"]
    assert rows.loc[1, ["field", "here", "there"]].tolist() == [*change.values()]
    assert "1 conflict: the values changed in Chronos are kept" in page_text(at)
    press(at.toggle(key="import_overwrite").set_value(True).run(timeout=30), "Update 1 job")
    assert recorder.called("import_jobs")[-1][1]["overwrite"] is True
