"""Other schedulers' jobs are compared on a page, and created once somebody says so."""

from __future__ import annotations

from typing import Any

from streamlit.testing.v1 import AppTest

from app.client.errors import ApiError
from tests.features.imports.test_import_history_pages import press, told, upload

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
    at: AppTest = pages.open("build.import_jobs", import_system=system)
    return at


def test_a_system_says_how_it_exports_its_jobs(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Kubernetes")
    assert "kubectl get cronjobs" in at.code[0].value
    assert recorder.called("import_jobs") == []


def test_each_thing_is_shown_before_its_job_is_created(pages: Any, recorder: Any) -> None:
    at = upload(opened(pages, recorder, "systemd"), "[Timer]\n", "units.txt")
    at = at.segmented_control(key="import_runner").set_value("host").run(timeout=30)
    at = at.text_input(key="import_host").set_value("db1").run(timeout=30)
    assert at.dataframe[0].value["is"].tolist() == [["the same"], ["not carried over"]]
    assert "before you import" in told(at)
    assert all(how["dry_run"] for _, how in recorder.called("import_jobs"))
    press(at, "Create 1 job")
    (system, data), how = recorder.called("import_jobs")[-1]
    assert (system, data, how["host"]) == ("systemd", b"[Timer]\n", "db1")
    assert "dry_run" not in how
    assert how["idempotency_key"]
    assert pages.went == [("jobs", {"jobs_tag": "source:systemd"})]


def test_a_file_that_cannot_be_read_is_said_to_be_one(
    pages: Any, recorder: Any, refusal: ApiError
) -> None:
    at = opened(pages, recorder, "Kubernetes")
    recorder.refuse("import_jobs", refusal)
    at = upload(at, "hello", "a.yaml")
    assert "two faults" in told(at)
    assert not at.dataframe


def test_what_both_sides_changed_is_shown_with_both_values(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Kubernetes")
    change = {"field": "schedule", "here": "0 3 * * *", "there": "0 4 * * *"}
    again = {"outcome": "conflict", "changes": [change | {"field": "timeout"}]}
    counts = {"equal": 0, "differs": 0, "refused": 0, "known": 0, "conflict": 1}
    item = ITEM | again | {"conflicts": [change]}
    recorder.answers |= {"import_jobs": REPORT | {"counts": counts, "items": [item]}}
    at = upload(at, "kind: CronJob\n", "a.yaml")
    rows = at.dataframe[1].value
    assert rows["taken from"].tolist() == ["there", "here"]
    assert rows.loc[1, ["field", "here", "there"]].tolist() == [*change.values()]
    assert "1 conflict: the values changed in Chronos are kept" in told(at)
    press(at.toggle(key="import_overwrite").set_value(True).run(timeout=30), "Update 1 job")
    assert recorder.called("import_jobs")[-1][1]["overwrite"] is True
