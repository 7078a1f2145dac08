"""A renamed job keeps its history, its outstanding work and its dependents."""

import pytest

from tests.kit.pipeline import TARGET, days


def document(name, target=None, **fields):
    return {"name": name, "url": TARGET + (target or name) + "/${{ run.date }}", **fields}


async def test_a_rename_keeps_outstanding_days_and_waiting_dependents(pipeline):
    await pipeline.add_chain()
    pipeline.failing, pipeline.slow = {"extract/11"}, {"extract/12"}
    pipeline.run_until("12 04:00")
    await pipeline.edit("extract", name="fetch")
    assert (await pipeline.call("jobs/default/load"))["dependencies"]["depends_on"] == ["fetch"]
    pipeline.failing, pipeline.slow = set(), set()
    pipeline.settle()
    pipeline.run_until("12 09:00")
    assert pipeline.done == days(12)
    await pipeline.repair("fetch", downstream=True)
    assert pipeline.done == days(11)


@pytest.mark.parametrize("name", ["fetch", "fetch-orders"])
@pytest.mark.parametrize("reference", [".extract", '["extract"]', "['extract']"])
async def test_a_dependent_still_reads_the_outputs(pipeline, name, reference):
    await pipeline.add("extract", "0 2 * * *")
    await pipeline.add(
        "load", None, f"run.upstream{reference}.outputs.file", dependencies=["extract"]
    )
    await pipeline.edit("extract", name=name)
    pipeline.run_until("11 09:00")
    assert pipeline.done == ["extract/11", "load/extract_11"]


@pytest.mark.parametrize("edit", [{"name": "fetch"}, {"namespace": "web"}])
async def test_a_file_with_the_former_name_creates_no_second_job(pipeline, edit):
    old = document("extract", schedule="0 2 * * *")
    await pipeline.call("jobs/apply", {"jobs": [old]})
    await pipeline.edit("extract", **edit)
    assert "is now " in str(await pipeline.call("jobs/apply", {"jobs": [old]}, status=400))
    pipeline.run_until("11 09:00")
    assert pipeline.done == ["extract/11"]
    moved = old | {"namespace": "other", "renamed_from": "extract"}
    assert "to move a job" in str(await pipeline.call("jobs/apply", {"jobs": [moved]}, status=400))
    second = await pipeline.call("jobs/apply", {"jobs": [old | {"renamed_from": None}]})
    assert second["jobs"][0]["result"] == "created"


async def test_a_file_renames_a_job_once(pipeline):
    before = [document("extract", schedule="0 2 * * *"), document("load", dependencies=["extract"])]
    first = (await pipeline.call("jobs/apply", {"jobs": before}))["jobs"][0]
    after = [
        document("report", dependencies=["fetch"]),
        document("load", dependencies=["fetch"]),
        document("fetch", "extract", renamed_from="extract", schedule="0 3 * * *"),
    ]
    assert "still exists" in str(await pipeline.call("jobs", after[2], status=400))
    for expected in (["created", "updated", "updated"], ["unchanged"] * 3):
        applied = (await pipeline.call("jobs/apply", {"jobs": after}))["jobs"]
        assert [job["result"] for job in applied] == expected
        assert applied[2]["id"] == first["id"]
    pipeline.run_until("11 09:00")
    assert sorted(pipeline.done) == days(11)


async def test_a_file_cannot_rename_a_job_and_keep_it(pipeline):
    old = document("extract", schedule="@daily")
    await pipeline.call("jobs", old)
    jobs = [old, old | {"name": "fetch", "renamed_from": "extract"}]
    assert "apply the rename first" in str(
        await pipeline.call("jobs/apply", {"jobs": jobs}, status=400)
    )


async def test_a_rename_cannot_hide_a_cycle(pipeline):
    await pipeline.add_chain()
    patch = {"name": "fetch", "dependencies": ["report"]}
    error = await pipeline.call("jobs/default/extract", patch, method="PATCH", status=409)
    assert "wait for each other" in error["message"]


async def test_an_export_under_another_name_does_not_become_a_second_job(pipeline):
    exported = await pipeline.add("extract", "0 2 * * *")
    renamed = exported | {"name": "fetch"}
    error = await pipeline.call("jobs/apply", {"jobs": [renamed]}, status=400)
    assert "write renamed_from: extract" in str(error)
    await pipeline.call("jobs/apply", {"jobs": [renamed | {"renamed_from": "extract"}]})


async def test_a_rename_that_cannot_take_effect_is_refused(pipeline):
    old, new = (document(name, schedule="@daily") for name in ("extract", "fetch"))
    await pipeline.call("jobs", old)
    pipeline.run_until("10 13:00")
    await pipeline.call("jobs", new)
    renaming = {"jobs": [new | {"renamed_from": "extract"}]}
    assert "extract still runs" in str(await pipeline.call("jobs/apply", renaming, status=400))

    await pipeline.call("jobs/default/fetch", method="DELETE")
    await pipeline.call("jobs/apply", renaming)
    pipeline.run_until("10 14:00")
    await pipeline.call("jobs", old)  # another job may reuse the name
    await pipeline.call("jobs/apply", renaming)


async def test_reports_and_queries_follow_a_rename(pipeline):
    await pipeline.add("extract", "0 2 * * *")
    sql = "FROM run_file('{}', 'extract.csv') UNION FROM run_file('web/extract', 'a.csv')"
    await pipeline.call("queries", {"name": "rows", "sql": sql.format("extract")})
    parts = [{"file": {"job": "extract", "name": "a.csv"}}, {"view": {"jobs": ["default/extract"]}}]
    await pipeline.call("report_definitions", {"name": "daily", "queries": parts})
    order = {"type": "report", "report": {"kind": "weekly", "job": "default/extract"}}
    await pipeline.call("jobs", {"name": "mail", "schedule": "@weekly", "dispatch": order})

    assert await pipeline.edit("extract", name="fetch") == ""
    assert pipeline.view.resource("query/default/rows").body["sql"] == sql.format("fetch")
    file, chart = (await pipeline.call("report_definitions/default/daily"))["queries"]
    assert (file["file"]["job"], chart["view"]["jobs"]) == ("fetch", ["default/fetch"])
    assert pipeline.view.job("default/mail").spec.report.job == "default/fetch"


@pytest.mark.parametrize(
    "expression",
    [
        "event.data.job == 'NAME' && event.data.reason != 'job'",
        """event.data["job"] in ['other', "NAME"]""",
        "'NAME' != event.subject || event.source == '/jobs/default/NAME'",
        "event.data.job_id == 'job' && event.data.job=='NAME'",
    ],
)
async def test_only_the_names_of_jobs_change_in_an_expression(pipeline, expression):
    await pipeline.add("job", "0 2 * * *")
    listener = {"name": "ends", "url": TARGET, "filter": expression.replace("NAME", "job")}
    await pipeline.call("subscriptions", listener | {"event_types": ["chronos.job.*"]})
    await pipeline.call("subscriptions", listener | {"name": "own", "event_types": ["shop.*"]})
    await pipeline.edit("job", name="fetch")
    changed = await pipeline.call("subscriptions/default/ends")
    assert changed["filter"] == expression.replace("NAME", "fetch")
    assert (await pipeline.call("subscriptions/default/own"))["filter"] == listener["filter"]


async def test_a_name_that_another_job_keeps_must_be_edited_first(pipeline):
    await pipeline.add("load", "0 2 * * *")
    await pipeline.add("load", "0 2 * * *", namespace="web")
    listener = {"name": "ends", "url": TARGET, "event_types": ["chronos.job.*"]}
    listener |= {"namespaces": ["default", "web"], "filter": "event.data.job == 'load'"}
    await pipeline.call("subscriptions", listener)
    refusal = await refused_edit(pipeline, "load", name="fetch")
    assert "the subscription default/ends" in refusal
    both = {"filter": "event.data.job in ['load', 'fetch']"}
    await pipeline.call("subscriptions/default/ends", both, method="PATCH")
    await pipeline.edit("load", name="fetch")
    assert (await pipeline.call("subscriptions/default/ends"))["filter"] == both["filter"]


async def refused_edit(pipeline, job, **patch):
    return str(await pipeline.call(f"jobs/default/{job}", patch, method="PATCH", status=400))


async def test_a_move_waits_for_the_readers_of_its_files(pipeline):
    await pipeline.add("extract", "0 2 * * *")

    async def write_readers(name):
        query = {"kind": "query", "name": "rows", "sql": f"FROM run_file('{name}', 'a.csv')"}
        parts = [{"file": {"job": name, "name": "a.csv"}}]
        report = {"kind": "report", "name": "daily", "queries": parts}
        await pipeline.call("apply", {"documents": [query, report]})

    await write_readers("extract")
    refusal = await refused_edit(pipeline, "extract", namespace="web")
    assert "the query default/rows" in refusal
    assert "the report default/daily" in refusal
    await write_readers("web/extract")
    await pipeline.edit("extract", namespace="web")


@pytest.mark.parametrize(
    "line",
    [
        'cat "$CHRONOS_UPSTREAM/NAME/a" "$CHRONOS_UPSTREAM/extract-2/a"',
        "ls ${CHRONOS_UPSTREAM}/NAME",
        'for file in "$CHRONOS_UPSTREAM"/NAME/*; do cat "$file"; done',
    ],
)
async def test_a_command_still_finds_the_files_of_its_dependency(pipeline, line):
    def load(dependency, folder):
        command = line.replace("NAME", folder)
        return {"jobs": [{"name": "load", "command": command, "dependencies": [dependency]}]}

    await pipeline.add("extract", "0 2 * * *")
    await pipeline.call("jobs/apply", load("extract", "extract"))
    assert await pipeline.edit("extract", name="fetch") == ""
    stored = pipeline.view.job("default/load").spec.target.options["run"]
    assert stored == line.replace("NAME", "fetch")
    refusal = await pipeline.call("jobs/apply", load("fetch", "extract"), status=400)
    assert "$CHRONOS_UPSTREAM/extract" in str(refusal)


async def test_a_triggers_file_cannot_bring_back_a_former_name(pipeline):
    def documents(name, in_trigger):
        trigger = {"kind": "trigger", "name": "ends", "job": "load"}
        trigger |= {"event_types": ["chronos.job.*"], "filter": f"event.data.job == '{in_trigger}'"}
        job = document(name, schedule="@daily") | {"kind": "job"}
        job |= {"renamed_from": "fetch" if name == "extract" else "extract"}
        return {"documents": [trigger, job]}

    await pipeline.add("load", "@manually")
    await pipeline.call("apply", documents("extract", "extract"))
    await pipeline.call("apply", documents("fetch", "extract"))
    assert "'fetch'" in (await pipeline.call("triggers/default/ends"))["filter"]
    assert pipeline.api_node.history.wait_for(pipeline.view.applied_index, 10)
    refusal = await pipeline.call("apply", documents("fetch", "extract"), status=400)
    assert "default/extract, which has been renamed" in str(refusal)
    await pipeline.call("apply", documents("extract", "extract"))  # the job gets its name back


def naming(kind, name):
    fields = {
        "rule": {"jobs": [name]},
        "query": {"sql": f"SELECT * FROM run_file('{name}', 'a.csv')"},
        "subscription": {
            "url": TARGET,
            "event_types": ["chronos.job.*"],
            "filter": f"event.data.job == '{name}'",
        },
    }
    return {"documents": [{"kind": kind, "name": "r", **fields[kind]}]}


@pytest.mark.parametrize(
    ("kind", "prefix"), [("rule", ""), ("rule", "default/"), ("subscription", ""), ("query", "")]
)
async def test_an_unedited_file_cannot_undo_a_rename(pipeline, kind, prefix):
    await pipeline.add("extract", "@manually")
    await pipeline.call("apply", naming(kind, f"{prefix}extract"))
    for old, new in (("extract", "pull"), ("pull", "fetch")):
        await pipeline.edit(old, name=new)
        assert pipeline.api_node.history.wait_for(pipeline.view.applied_index, 10)
        refusal = await pipeline.call("apply", naming(kind, f"{prefix}extract"), status=400)
        assert "default/extract, which has been renamed" in str(refusal)
    await pipeline.call("apply", naming(kind, f"{prefix}fetch"))
    await pipeline.call("apply", naming(kind, f"{prefix}not-created-yet"))


async def test_a_rename_is_recorded_apart_from_the_comment(pipeline):
    await pipeline.add("extract", "@manually")
    await pipeline.call("apply", naming("query", "extract"))
    await pipeline.edit("extract", name="fetch")
    assert pipeline.api_node.history.wait_for(pipeline.view.applied_index, 10)
    with pipeline.api_node.history.cursor() as db:
        db.execute("UPDATE resource_versions SET comment = 'in other words'")
    await pipeline.call("apply", naming("query", "extract"), status=400)
