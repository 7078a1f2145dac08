"""Pipelines in `chronosctl try`, on workers, and in the debugger."""

import json
import os
import subprocess
import sys
from html import unescape

import pytest

from app.features.replay.downloads import download_session
from tests.features.replay.editor import Editor
from tests.kit.cluster import ROOT
from tests.kit.features.files import day, workers_of
from tests.kit.fixtures.pages import pages_of
from tests.kit.page_node import assert_rendered, unescaped_texts
from tests.kit.projects import Project, nodes_with_commands, write_files

pytestmark = [pytest.mark.cluster, pytest.mark.external]

SHOPS = """
import os
from chronos_client import Pipeline

p = Pipeline("shops", schedule="every day at 2:00", covers="previous-day", inputs={"factor": 2})

@p.step(labels={"pool": "a"})
def names(day):
    print("listing the shops")
    return ["north", "south", {"name": "online"}]

@p.step(each=names, labels={"pool": "b"})
def revenue(shop, day, factor):
    return {"shop": str(shop), "day": day, "amount": len(shop) * factor}

@p.step(labels={"pool": "a"}, secrets=["shop-key"])
def total(revenue, period, files):
    (files / "report.txt").write_text(f"{revenue} {period} {len(os.environ['SHOP_KEY'])}")
    return sum(each["amount"] for each in revenue)
"""
SALES = """# /// script
# dependencies = ["pandas", "polars", "pyarrow", "matplotlib"]
# ///
import os
from chronos_client import Pipeline

sales = Pipeline("sales", schedule="@daily", covers="previous-day", inputs={"api_key": "x", "n": 1})

@sales.step
def orders(day):
    import polars
    return polars.DataFrame({"hour": [9, 9, 10], "total": [1.0, 2.0, 4.0]})

@sales.step(secrets=["shop-key"])
def hourly(orders, day, n):
    frame, login = orders.to_pandas(), "admin:" + os.environ["SHOP_KEY"]
    return frame.groupby("hour")["amount"].sum().reset_index()

@sales.step
def chart(hourly):
    return hourly.plot.bar(x="hour")
"""
KEY = "a-long-shop-key"
SECRET = {"kind": "secret", "name": "shop-key", "value": KEY}


@pytest.fixture
def ctl(tmp_path):
    """Run `chronosctl` as a process, whose commands share its terminal."""

    def ctl(*arguments, typed=""):
        env = os.environ | {"PYTHONPATH": str(ROOT), "XDG_CACHE_HOME": str(tmp_path / "cache")}
        line = [sys.executable, "-c", "from app.cli.main import app; app()", *map(str, arguments)]
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "input": typed}
        done = subprocess.run(line, cwd=tmp_path, env=env, text=True, check=False, **streams)
        return done.returncode, done.stdout

    return ctl


def files_in(folder):
    paths = (
        path for path in folder.rglob("*") if path.is_file() and ".chronos" not in path.parts[-2]
    )
    return {str(path.relative_to(folder)): path.read_bytes() for path in paths}


def test_try_and_two_workers_give_equal_results(tmp_path, ctl):
    with nodes_with_commands(tmp_path / "nodes", 1) as nodes, workers_of(nodes, tmp_path):
        project = Project(tmp_path / "project", nodes.leader())
        project.write({"shops.py": SHOPS})
        status, output = ctl("try", "project/shops.py")
        assert (status, "add --secret shop-key=VALUE" in output) == (2, True), output
        status, output = ctl(
            "try", "project/shops.py", "--date", day(3), f"--secret=shop-key={KEY}"
        )
        assert (status, "total=22" in output) == (0, True), output

        project.apply(SECRET)
        project.ctl("apply", "-f", project.folder / "shops.py")
        run = project.repair("shops", "--date", day(3))
        tried = files_in(project.folder / ".chronos/results/shops" / day(3))
        assert project.files(run) == tried
        assert len(tried) == 2
        entry = project.latest("shops.revenue")
        status, output = ctl("--url", project.node.url, "run", "debug", entry["id"])
        assert (status, f"amount={entry['metrics']['amount']:g}" in output) == (0, True), output
        assert "unchanged" in project.ctl("apply", "-f", project.folder / "shops.py").output


def test_try_runs_a_document_of_commands_in_order(tmp_path, ctl):
    extract = {"name": "extract", "schedule": "0 2 * * *", "covers": "previous-day", "code": "."}
    extract |= {"command": './extract.sh "$CHRONOS_DATE" > "$CHRONOS_FILES/orders.txt"'}
    show = 'cat "$CHRONOS_UPSTREAM/extract/orders.txt"; echo $CHRONOS_SCHEDULED_TIME; exit $STATUS'
    report = {"name": "report", "dependencies": ["extract"], "inputs": {"status": 0}}
    report |= {"command": {"run": show, "env": {"STATUS": "${{ inputs.status }}"}, "user": "etl"}}
    script = '#!/bin/sh\necho "orders of $1 at $CHRONOS_SCHEDULED_TIME"'
    write_files(tmp_path, {"p/jobs.json": json.dumps([report, extract]), "p/extract.sh": script})
    status, output = ctl("try", "p/jobs.json", "--date", "2027-01-01")
    assert (status, "orders of 2027-01-01 at 2027-01-02T02:00:00" in output) == (0, True), output
    assert ctl("try", "p/jobs.json", "--date", "2027-01-01")[0] == 0
    write_files(tmp_path, {"data/extract/2027-01-01/mine": ""})
    status, output = ctl("try", "p/jobs.json", "--date", "2027-01-01", "--to", "data")
    assert (status, (tmp_path / "data/extract/2027-01-01/mine").exists()) == (2, True), output
    status, output = ctl("try", "p/jobs.json", "--input", "status=7")
    assert (status, "(exit status 7)" in output) == (1, True), output
    write_files(
        tmp_path, {"p/call.yaml": "{name: a, schedule: '@daily', webhook: {url: 'http://a'}}"}
    )
    assert "only commands can be tried" in ctl("try", "p/call.yaml")[1]


def test_a_value_that_cannot_be_stored_names_its_step_s_line(tmp_path, ctl):
    source = SHOPS.partition("@")[0] + "@p.step\ndef model(): return object()"
    write_files(tmp_path, {"p/email.py": source})
    status, output = ctl("try", "p/email.py")
    assert (status, "email.py, line 7: model has returned, but" in output) == (1, True), output


def test_a_pipeline_may_be_in_a_package_but_its_steps_must_be_in_its_file(tmp_path, ctl):
    source = """from chronos_client import Pipeline
from .names import NAME
p = Pipeline("p", code="..", inputs={"version": None})
@p.step
def first(version): print(NAME, repr(version)); raise SystemExit
@p.step
def second(first): print("after", first)
"""
    write_files(tmp_path, {"p/a/__init__.py": "", "p/a/names.py": "NAME = 'n'", "p/a/p.py": source})
    status, output = ctl("try", "p/a/p.py", "--input", "version=1.10")
    assert (status, "n '1.10'" in output, "after None" in output) == (0, True, True), output
    more = "from .p import p\n@p.step\ndef third(): ..."
    write_files(tmp_path, {"p/a/p.py": source + "from . import more", "p/a/more.py": more})
    status, output = ctl("try", "p/a/p.py")
    assert (status, "more.py, line 2: the step third is not" in output) == (1, True), output


def test_a_failed_night_is_inspected_debugged_and_fixed(tmp_path, ctl):
    with nodes_with_commands(tmp_path / "nodes", 1) as nodes:
        project = Project(tmp_path / "project", node := nodes.leader())
        project.write({"sales.py": SALES})
        project.apply(SECRET)
        project.ctl("apply", "-f", project.folder / "sales.py")
        project.try_ctl("job", "run", "sales", "--date", day(2), "--wait", "10m")
        run = project.latest("sales")
        assert [*project.files(run)] == ["orders/orders.parquet"]

        with pages_of(node.url) as pages:
            app = pages.open("executions.execution", id=run["id"])
            html = download_session(pages.client, run["id"], "html").decode()
        assert_rendered(app)
        frame = "".join(element.proto.body for element in app.get("html"))
        shown = unescaped_texts(app) + unescape(frame)
        for text in (
            "3 rows, 2 columns",
            "'admin:***'",
            '"failed"><span class="number">17',
            day(2),
            "in pandas",
        ):
            assert text in shown
        assert (KEY in shown + html, "total (float64)" in html) == (False, True)

        step = "--url", node.url, "run", "replay", "step", run["id"], "-w", "variables.day"
        status, output = ctl(*step, "-b", "variables.frame.row_count == 3", typed="c\nl\n")
        assert '>   17      return frame.groupby("hour")["amount"]' in output, output
        assert (f'variables.day = "{day(2)}"' in output, "orders.parquet 3 rows" in output) == (
            True,
            True,
        )

        assert "not_started=chart" in ctl(*step, typed="c\nl\n")[1]

        editor = Editor(node.url)
        stopped = editor.open("exception", run=run["id"])
        (top,) = editor.ask("stackTrace", threadId=stopped["threadId"], levels=1)["stackFrames"]
        source = editor.ask("source", source=top["source"], sourceReference=0)["content"]
        value = editor.ask("evaluate", expression="login", context="hover", frameId=top["id"])
        assert (top["name"], top["line"], source) == ("frame hourly", 17, SALES)
        assert (value["result"], editor.close()) == ('"admin:***"', 0)

        debug = "--url", node.url, "run", "debug", "sales", "--secret", "shop-key=mine"
        status, output = ctl(*debug, typed="p [*frame], str(day), login\n")
        assert f"(['hour', 'total'], '{day(2)}', 'admin:mine')" in output, output
        assert (status, "really runs" in output, "step_runner" in output) == (1, True, False)
        project.write({"sales.py": SALES.replace('"amount"', '"total"')})
        status, output = ctl(*debug, "--code", "project")
        assert (status, "hourly.parquet" in output, "locking" in output) == (0, True, False), output
        assert project.latest("sales")["id"] == run["id"]

        project.ctl("apply", "-f", project.folder / "sales.py")
        assert project.files(project.repair("sales"))["chart/chart.png"].startswith(b"\x89PNG")


def test_a_fan_out_is_debugged_at_its_failed_entry_and_all_entries_are_compared(tmp_path, ctl):
    source = """
from chronos_client import Pipeline
fan = Pipeline("fan")
@fan.step
def numbers():
    return [1, FACTOR, 2]
@fan.step(each=numbers)
def inverse(number):
    __import__("time").sleep(number)
    if number == 2 and FACTOR == 0:
        print("the feed is slow")
    return 1 / number
"""
    with nodes_with_commands(tmp_path / "nodes", 1) as nodes:
        project = Project(tmp_path / "project", node := nodes.leader())
        for factor in (1, 0):
            project.write({"fan.py": f"FACTOR = {factor}{source}"})
            project.ctl("apply", "-f", project.folder / "fan.py")
            project.try_ctl("job", "run", "fan", "--wait", "10m")
        changes = ctl("--url", node.url, "run", "changes", "fan")[1]
        assert "One new line in `inverse`: `the feed is slow`" in changes
        status, output = ctl("--url", node.url, "run", "debug", "fan", typed="q\n")
    assert (status, "fan.inverse[1]" in output, "ZeroDivisionError" in output) == (1, True, True)


def test_a_renamed_step_is_compared_with_the_nearest_day(tmp_path, ctl):
    with nodes_with_commands(tmp_path / "nodes", 1) as nodes:
        project = Project(tmp_path / "project", node := nodes.leader())
        source = """
from chronos_client import Pipeline
shop = Pipeline("shop", schedule="@daily", covers="previous-day", enabled=False)
@shop.step
def customers(files):
    (files / "customers.csv").write_text("id,spend\\n1,2\\n")
    return {"currency": "EUR", "ids": [1, 2], "token": "EUR-k3y"}
"""
        renamed = source.replace("customers", "clients").replace("spend", "total")
        renamed = renamed.replace("EUR", "USD").replace("[1, 2]", "[]")
        for text, ages in ((source, (3, 20)), (renamed, (2,))):
            project.write({"shop.py": text})
            project.ctl("apply", "-f", project.folder / "shop.py")
            for age in ages:
                project.ctl("job", "run", "shop", "--date", day(age), "--wait", "10m")
        found = node.request("GET", f"/api/v1/executions/{project.latest('shop')['id']}/changes")
        assert found["compared_with"]["date"] == day(3)
        assert [change["text"] for change in found["changes"] if change["aspect"] != "code"] == [
            "`clients` lost the column `spend`, and gained `total`. It has 1 row, as usual.",
            "`clients.currency` is `USD` instead of `EUR`.",
            "`clients.ids` has the length 0 instead of 2.",
            "The step `clients` has replaced `customers`.",
        ]
