"""Every interface gives the same outcome for a fire time, whatever has happened to it."""

import asyncio

import pytest
from hypothesis import Phase, example, given
from hypothesis import strategies as st

from tests.kit.pipeline import open_pipeline
from tests.kit.sizes import fewer_examples

pytestmark = pytest.mark.slow

HOURS = {"extract": "02", "load": "03"}
NIGHTS = ("good", "extract fails", "load fails", "paused", "down")
REMEDIES = ("rerun", "mark", "redrive", "backfill", "repair", "run now")

remedies = st.tuples(
    st.sampled_from(REMEDIES), st.sampled_from([*HOURS]), st.integers(0, 3), st.booleans()
)


async def live_through(pipeline, nights):
    await pipeline.add("extract", "0 2 * * *", catch_up_window="1h")
    await pipeline.add("load", "0 3 * * *", catch_up_window="1h", dependencies=["extract"])
    for day, (night, following) in enumerate(zip(nights, [*nights[1:], ""], strict=True), 11):
        if night == "paused":
            await pipeline.call("pauses", {"scope": "job:default/extract", "for": "20h"})
        if night.endswith("fails"):
            pipeline.failing.add(f"{night.split()[0]}/{day}")
        if night != "down":
            pipeline.run_until(f"{day} 12:00")
        elif following != "down":
            pipeline.down_until(f"{day} 12:00")


async def post_unless_empty(pipeline, path, body):
    """Return the result of a request that is refused if it selects nothing."""
    response = await pipeline.client.post(f"/api/v1/{path}", json=body)
    assert response.is_success or response.status_code in (400, 404, 409), response.text
    pipeline.settle()
    return response.json().get("data")


async def why(pipeline, job, day):
    return await pipeline.call(f"jobs/default/{job}/why?at=2027-03-{day}T{HOURS[job]}:00:00Z")


async def apply_remedy(pipeline, remedy, job, day):
    start, end = f"2027-03-{day}", f"2027-03-{day + 1}"
    if remedy == "rerun":
        run = (await why(pipeline, job, day))["execution_id"]
        await post_unless_empty(pipeline, f"executions/{run}/replay", {})
    elif remedy == "redrive":
        await post_unless_empty(pipeline, "redrives", {"job": f"default/{job}"})
    elif remedy == "backfill":
        await post_unless_empty(
            pipeline, f"jobs/default/{job}/backfill", {"from": f"{start}T00:00:00Z"}
        )
    elif remedy == "run now":
        await pipeline.call(f"jobs/default/{job}/trigger", {"inputs": {"day": "other"}})
    else:
        request = {"jobs": [job], "since": start, "until": end, "downstream": True}
        repair = await pipeline.call(
            "repairs", request | {"mark_done": remedy == "mark", "note": "fixed"}
        )
        marked = [item for item in repair["items"] if item["action"] == "mark_done"]
        pipeline.done += [f"{item['job'].partition('/')[2]}/{item['date'][8:]}" for item in marked]
    while any(redrive.state == "running" for redrive in pipeline.view.redrives()):
        pipeline.api_node.clock.pass_(1_000_000)
        pipeline.settle()


def days_of(rows, field="scheduled_time"):
    return sorted(int(row[field][8:10]) for row in rows)


async def compare_interfaces(pipeline, job, days):
    rows = pipeline.sql(
        "SELECT day(fire_time), outcome FROM work "
        f"WHERE job_name = '{job}' AND kind = 'fire_time' ORDER BY ALL"
    )

    def having(*outcomes):
        return [day for day, outcome in rows if outcome in outcomes]

    assert having("succeeded") == [day for day in days if f"{job}/{day}" in pipeline.done]
    assert rows == [(day, (await why(pipeline, job, day))["outcome"]) for day in days]
    listed = (await pipeline.call(f"work?job={job}"))["work"]
    fires = [work for work in reversed(listed) if work["kind"] == "fire_time"]
    assert rows == [(int(work["date"][8:]), work["outcome"]) for work in fires]
    outstanding = await pipeline.call(f"work?job={job}&outstanding=true")
    out_of_date = days_of(work for work in fires if work["is_out_of_date"])
    assert {*out_of_date} <= {*having("succeeded")}
    assert days_of(outstanding["work"]) == sorted(having("failed", "missed") + out_of_date)

    letters = await pipeline.call(f"dead-letters?job=default/{job}")
    assert days_of(letters["dead_letters"]) == having("failed")
    missed = await pipeline.call(f"missed?job=default/{job}")
    for row in missed["missed"]:
        first, last = days_of([row], "first") + days_of([row], "last")
        assert row["repaired"] == sum(first <= day <= last for day in having("succeeded"))
    assert missed["fires"] >= len(having("missed"))

    repair = await pipeline.call("repairs?dry_run=true", {"jobs": [job]})
    assert days_of(repair["items"] + repair["left_out"]) == days_of(outstanding["work"])
    for which, outcomes in {
        "failed": ["failed"],
        "undone": ["failed", "missed", "skipped"],
    }.items():
        path, body = (
            f"jobs/default/{job}/backfill?dry_run=true",
            {"from": "2027-03-11T00:00:00Z", "which": which},
        )
        backfill = await post_unless_empty(pipeline, path, body) or {"dates": []}
        assert [int(date[8:]) for date in backfill["dates"]] == having(*outcomes)


@fewer_examples(phases=(Phase.explicit, Phase.generate))  # shrinking would take minutes
@given(
    st.sampled_from([*HOURS]),
    st.lists(st.sampled_from(NIGHTS), min_size=4, max_size=4),
    st.lists(remedies, max_size=4),
)
@example(
    "extract",
    ["down", "down", "down", "paused"],
    [("repair", "extract", 1, False), ("rerun", "load", 3, True)],
)
def test_all_interfaces_agree_with_the_target(tmp_path_factory, compared, nights, remedies):
    days = range(11, 11 + len(nights))

    async def check():
        async with open_pipeline(tmp_path_factory.mktemp("node")) as pipeline:
            await live_through(pipeline, nights)
            for remedy, job, night, fails in remedies:
                pipeline.failing = {f"{job}/{days[night]}"} if fails else set()
                await apply_remedy(pipeline, remedy, job, days[night])
            await compare_interfaces(pipeline, compared, days)

    asyncio.run(check())
