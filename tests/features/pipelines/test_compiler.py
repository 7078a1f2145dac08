"""A pipeline's source becomes a workflow, or an error with its line."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.cli.documents import read_files
from app.formats.pipeline_documents import pipeline_documents
from app.sdk.chronos_client import Pipeline
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.workflows.workflow_document import as_job
from tests.kit.projects import write_files

HEAD = 'from chronos_client import Pipeline\np = Pipeline("sales"{})\n'
SALES = """
import chronos_client as chronos
from sklearn.pipeline import Pipeline

HOST = "data-1"
model = Pipeline([])
sales = chronos.Pipeline(
    "sales", schedule="every day at 2:00", timezone="Europe/Berlin", covers="previous-day",
    host=HOST, secrets=["db-password"], inputs={"region": "EU"}, fields={"latest_only": True},
)

@sales.step(timeout="30m", retries=2, env={"MODE": "fast"})
def shops(day, region, limit=5):
    "Lists the shops."

@sales.step(each=shops, parallel=4, host="data-2")
async def load(shop, *, period): ...

@sales.step(after=[shops])
def total(load): ...

raise SystemExit("this file is never run")
"""


def compiled(text, path="jobs/sales.py"):
    return pipeline_documents(text, Path(path), "sales.py")


@pytest.mark.main_path
def test_a_pipeline_is_a_workflow_with_code():
    [document] = compiled(SALES)
    spec, is_enabled = parse_job(as_job(document | {"code": {"digest": "0" * 64}}))
    assert (spec.schedule, spec.timezone, is_enabled) == ("0 2 * * *", "Europe/Berlin", True)
    assert (document["code"], spec.latest_only) == (".", True)
    assert document["edges"] == ["shops -> load", "shops -> total", "load -> total"]
    shops, load = spec.steps["shops"], spec.steps["load"]
    assert (shops.timeout_us, shops.retry_policy.max_attempts) == (1_800_000_000, 3)
    assert shops.target.options == {
        "run": "exec python -m chronos_client.step_runner sales.py sales shops",
        "labels": {"host": "data-1"},
        "env": {
            "CHRONOS_INPUTS": '${{ {"region": inputs["region"]} }}',
            "DB_PASSWORD": "${secret:db-password}",
            "MODE": "fast",
        },
    }
    assert (load.labels, load.retry_policy.max_attempts) == (("host=data-2",), 1)
    assert document["nodes"]["shops"]["description"] == "Lists the shops."


@pytest.mark.parametrize(("schedule", "follows"), [("", True), (', schedule="@daily"', False)])
def test_a_pipeline_without_a_schedule_follows_its_dependencies(schedule, follows):
    [document] = compiled(
        HEAD.format(f', dependencies=["extract"]{schedule}') + "@p.step\ndef a(): ..."
    )
    spec, _ = parse_job(as_job(document | {"code": {"digest": "0" * 64}}))
    assert spec.follows_upstream is follows


def test_the_class_may_come_from_its_own_module():
    text = HEAD.format("").replace("chronos_client", "chronos_client.pipeline")
    assert len(compiled(text + "@p.step\ndef a(): ...")) == 1


def test_code_may_be_a_folder_above():
    [document] = compiled(HEAD.format(', code=".."') + "@p.step\ndef a(): ...")
    assert document["nodes"]["a"]["config"]["run"].endswith(" jobs/sales.py sales a")


@pytest.mark.parametrize(
    ("options", "steps", "message"),
    [
        ("", "@p.step\ndef orders(): ...\n@p.step\ndef b(order): ...", "line 6: .*mean orders"),
        ("", "@p.step\ndef a(b): ...\n@p.step\ndef b(a): ...", "line 4: .*cycle: a -> b -> a"),
        ("", "@p.step\ndef a(): ...\n@p.step\ndef a(): ...", "line 6: .*defined twice"),
        ("", "@p.step(timeot='1m')\ndef a(): ...", "line 4: .*did you mean timeout"),
        ("", "@p.step(retries='2')\ndef a(): ...", "line 4: retries must be"),
        ("", "@p.step(each=b)\ndef a(x): ...", "line 4: b is not a step"),
        ("", "@p.step\ndef a(**more): ...", "line 4: .*unnamed parameters"),
        ("", "@p.step\ndef a(period): ...", "line 4: .*no periods"),
        ("", "@p.step\ndef p(): ...", "line 4: p replaces the pipeline's variable"),
        ("", "for f in fs:\n  p.step(f)", "line 4: this step would be missed"),
        (
            "",
            "q = make()\nif x:\n  @q.step\n  def a(): ...",
            "line 5: q.step belongs to no pipeline",
        ),
        (
            ', schedule="@daily", dependencies=["e"]',
            "@p.step\ndef a(period): ...",
            "line 4: .*no periods",
        ),
        ("", "def broken(:", "line 3: is not valid Python"),
        ("", "", "line 2: sales has no steps"),
        (", host=os.environ['H']", "", "line 2: .*unknown until the file runs"),
        (", host=H", "H = 'a'\nif x: H = 'b'", "line 2: H is unknown"),
        (", env=E", "E = {}\nE['A'] = 'b'", "line 2: E is unknown"),
        (", dependencies=D", "D = []\nD.append('a')", "line 2: D is unknown"),
        ("", "@checked\n@p.step\ndef a(): ...", "line 5: a run would skip the decorators"),
        (", schedule='tomorrow at 9am'", "@p.step\ndef a(): ...", "line 2: .*today's date"),
        (", code='lib'", "@p.step\ndef a(): ...", "line 2: code must contain this file"),
    ],
)
def test_a_mistake_names_its_line(options, steps, message):
    with pytest.raises(InvalidDocument, match=f"sales.py, {message}"):
        compiled(HEAD.format(options) + steps)


def test_a_file_beyond_the_limit_is_refused():
    assert compiled("#" * limits.PIPELINE_SOURCE.maximum) == []
    with pytest.raises(InvalidDocument, match="1 MiB"):
        compiled("#" * (limits.PIPELINE_SOURCE.maximum + 1))


def test_a_folder_s_pipelines_are_read_with_its_documents(tmp_path):
    other = "from chronos_client import Client\nfrom sklearn.pipeline import Pipeline"
    write_files(tmp_path, {"sales.py": SALES, "other.py": other, "old.py": "print 'x'"})
    assert [entry.document["name"] for entry in read_files([tmp_path])] == ["sales"]
    with pytest.raises(InvalidDocument, match="has no pipeline"):
        read_files([tmp_path / "other.py"])


def test_a_step_remains_a_plain_function():
    def double(number):
        return 2 * number

    pipeline = Pipeline("sales")
    assert pipeline.step(double) is pipeline.step(retries=1)(double) is double


NAMES = st.sampled_from(["a", "b", "c", "day", "period"])
VALUES = st.sampled_from(["1", "-1", "'a'", "[a]", "[1]", "{'a': 1}", "{1: 2}", "None", "a", "f()"])
SETTINGS = ["after", "each", "env", "secrets", "host", "labels", "retries", "inputs", "fields"]
OPTIONS = st.dictionaries(st.sampled_from([*SETTINGS, "schedule", "code"]), VALUES, max_size=2).map(
    lambda options: ", ".join(f"{name}={value}" for name, value in options.items())
)


@given(OPTIONS, st.lists(st.tuples(OPTIONS, NAMES, st.sets(NAMES, max_size=2)), max_size=3))
def test_any_pipeline_is_compiled_or_refused_with_a_line(options, steps):
    functions = (f"@p.step({o})\ndef {name}({', '.join(used)}): ...\n" for o, name, used in steps)
    try:
        outcome = [*compiled(HEAD.format(f", {options}") + "".join(functions))[0]["nodes"]]
    except InvalidDocument as error:
        outcome = error.problems[0].field.rstrip("0123456789")
    assert outcome in ([name for _, name, _ in steps], "sales.py, line ")
