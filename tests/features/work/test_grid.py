"""The grid counts each piece of work once, on the date by which a repair selects it."""


async def test_a_failed_night_is_followed_through_its_repair(pipeline):
    await pipeline.add("alone", "0 1 * * *")
    await pipeline.add_chain()
    await pipeline.add("archive", "0 7 * * *", dependencies=["report"])
    pipeline.failing = {"extract/11"}
    pipeline.run_until("12 09:00")
    rows, chain = await pipeline.grid(), ["extract", "load", "report", "archive"]
    assert [*rows] == [*chain, "alone"]
    assert rows["extract"] == [{"failed": 1}, {"succeeded": 1}]
    assert rows["load"][0] == {"missed": 1}
    for query in ("unfinished=true", "q=LOA", "limit=4"):
        assert [*await pipeline.grid(query)] == chain
    for query in ("tag=no:such", "target=other.test:443", "namespace=other"):
        assert not await pipeline.grid(query)

    pipeline.failing, pipeline.slow = set(), {"load/11"}
    await pipeline.repair("extract", downstream=True)
    rows = await pipeline.grid("days=1&through=2027-03-11")
    assert [rows[job][0] for job in chain[:3]] == [{"repaired": 1}, {"open": 1}, {"queued": 1}]


async def test_days_are_local_even_when_the_clocks_change(pipeline):
    pipeline.run_until("13 04:30")
    await pipeline.add("hourly", "0 * * * *", timezone="America/New_York")
    pipeline.run_until("15 05:30")
    assert (await pipeline.grid("days=3"))["hourly"] == [{"succeeded": n} for n in (24, 23, 2)]


async def test_a_long_outage_is_split_into_days_by_the_schedule_of_its_time(pipeline):
    job = await pipeline.add("often", "* * * * *", missed_run_policy="ignore")
    pipeline.down_until("14 12:00")
    assert pipeline.sql("SELECT count(*) FROM work WHERE fires > 1") == [(1,)]
    await pipeline.call(f"jobs/{job['id']}", job | {"schedule": "@yearly"}, method="PUT")
    pipeline.slow = {"often/12"}
    times = ("11T08:00", "12T08:00", "12T08:01")
    await pipeline.repair(selection=[{"job": "often", "at": f"2027-03-{at}:00Z"} for at in times])
    assert (await pipeline.grid("days=3&through=2027-03-13"))["often"] == [
        {"missed": 1439, "repaired": 1},
        {"missed": 1438, "open": 1, "queued": 1},
        {"missed": 1440},
    ]


async def test_a_dependent_is_listed_below_its_own_upstream(pipeline):
    await pipeline.add_chain()
    await pipeline.add("mirror", "0 3 * * *", dependencies=["extract"])
    rows = (await pipeline.call("work/grid"))["jobs"]
    assert [(row["job"].removeprefix("default/"), row["depth"]) for row in rows] == [
        ("extract", 0),
        ("load", 1),
        ("report", 2),
        ("mirror", 1),
    ]
