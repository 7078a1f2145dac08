"""A plan that changes the order of jobs lists the pairs, and needs a confirmation."""

import re

import pytest

from tests.kit.tables import table_of

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def jobs(pages):
    for name, hour in (("extract", 1), ("report", 2)):
        job = {"name": name, "schedule": f"0 {hour} * * *", "enabled": True}
        pages.client.jobs.create(job | {"webhook": {"url": "http://127.0.0.1:9/"}})


def test_reversed_pairs_are_listed_before_a_plan_is_applied(run, pages):
    command = ("insight", "recommend", "plan", "extract", "--hours", "03:00-04:00")
    assert "would pass another job: default/extract" in run(*command).output
    refused = run(*command, "--reorder", "--apply", stdin="n\n")
    assert "default/report would no longer start after default/extract" in refused.output
    assert pages.client.jobs.read("extract")["schedule"] == "0 1 * * *"
    assert run(*command, "--reorder", "--apply", "--yes").exit_code == 0
    assert pages.client.jobs.read("extract")["schedule"] == "0 3 * * *"


def test_the_console_lists_them_too(pages):
    options = {"plan_jobs": "default/extract", "plan_hours": "03:00-04:00", "plan_reorder": "true"}
    app = pages.open("advice.schedules", **options)
    assert "Apply the plan now" in [button.label for button in app.button]
    assert "changes the order of 1 pair of jobs" in app.warning[0].value
    assert len(table_of(app, "reversed").ids) == 1


@pytest.mark.parametrize(
    ("reader", "note"),
    [
        ({"schedule": "@every 1d from 2027-01-04 01:30"}, "would pass another job"),
        ({"schedule": "30 1 * * *", "namespace": "finance"}, "would pass another job"),
        ({"schedule": "30 1-23/4 * * *"}, "over four times a day: default/reader"),
    ],
)
def test_no_kind_of_reader_is_passed_without_a_word(run, pages, reader, note):
    pages.client.jobs.create({"name": "reader", "url": "http://127.0.0.1:9/"} | reader)
    assert note in run("insight", "recommend", "plan", "extract", "--hours", "01:35-01:40").output


def test_a_plan_is_undone_by_its_own_command(run, pages):
    command = ("insight", "recommend", "plan")
    applied = run(*command, "report", "--hours", "03:00-04:00", "--finish-by", "05:00", "--apply")
    assert pages.client.jobs.read("report")["schedule"] == "0 3 * * *"
    batch = re.search(r"plan --undo (\S+)", applied.output)[1]
    assert "moved 1 job back" in run(*command, "--undo", batch).output
    assert pages.client.jobs.read("report")["schedule"] == "0 2 * * *"
