"""Runs the templates for data work on a real node, with real programs and databases."""

from __future__ import annotations

import csv
import io
import json
import os
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from engine.core.clock import SystemClock
from tests.kit.certificates import Authority
from tests.kit.features.template_programs import (
    AWKWARD,
    NUMBERS,
    SECRET,
    InstalledJob,
    Postgres,
    shell_out,
)
from tests.kit.projects import Project, nodes_with_commands, package_index
from tests.kit.servers import PASSWORD, data_tools
from tests.kit.servers.mariadb import mariadb
from tests.kit.servers.postgres import USER, postgres

pytestmark = pytest.mark.external

DAY = "2025-03-04"
PERIOD = ["2025-03-04T00:00:00Z", "2025-03-05T00:00:00Z"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        leader = nodes.leader()
        leader.request("POST", "/api/v1/secrets", json={"name": "password", "value": PASSWORD})
        yield leader


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority")).issue("database")


@pytest.fixture(scope="module")
def pg(certificate):
    with postgres(PASSWORD, certificate) as server:
        yield Postgres(server.port)


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


def install_with_code(project, ref, /, **values):
    """Create a job that has the project as its code and covers a day, and return its name."""
    job = {"name": f"job-{next(NUMBERS)}", "template": ref, "version": "2.0.0", "values": values}
    project.apply(job | {"code": ".", "covers": "previous-day", "enabled": False})
    return job["name"]


def run_day(project, name, status="success"):
    project.try_ctl("job", "run", name, "--date", DAY, "--wait", "5m")
    run = project.latest(name)
    assert run["status"] == status, run["error"] + run["response"]
    return run


# ---- Python and notebooks -----------------------------------------------------------------------

SCRIPT = """# /// script
# dependencies = ["tiny"]
# ///
import json, os, sys, tiny
period = [os.environ["CHRONOS_PERIOD_START"], os.environ["CHRONOS_PERIOD_END"]]
with open(os.environ["CHRONOS_FILES"] + "/seen.json", "w") as file:
    json.dump([tiny.VERSION, open("data.txt").read(), sys.argv[1:], period], file)
"""


def test_a_script_runs_from_its_code_with_its_locked_packages(project, tmp_path, monkeypatch):
    project.write({"my jobs/report.py": SCRIPT, "data.txt": "packed"})
    values = {"script": "my jobs/report.py", "arguments": AWKWARD + "\n${{ run.period.date }}"}
    with package_index(tmp_path / "index", monkeypatch) as index:
        index.publish("tiny", "1.0")
        name = install_with_code(project, "data-pipeline/python-script", **values)
        index.publish("tiny", "2.0")
        run = run_day(project, name)
    assert json.loads(project.files(run)["seen.json"]) == ["1.0", "packed", [AWKWARD, DAY], PERIOD]


def notebook(defaults, source, kernel="python3"):
    cell = {"cell_type": "code", "outputs": [], "execution_count": None}
    cells = [
        cell | {"id": "a", "metadata": {"tags": ["parameters"]}, "source": defaults},
        cell | {"id": "b", "metadata": {}, "source": source},
    ]
    metadata = {"kernelspec": {"name": kernel, "display_name": "Python", "language": "python"}}
    return json.dumps({"nbformat": 4, "nbformat_minor": 5, "metadata": metadata, "cells": cells})


def printed(executed):
    return "".join(json.loads(executed)["cells"][-1]["outputs"][0]["text"]).split()


def test_a_notebook_gets_its_period_and_is_stored_even_if_it_fails(project):
    """This downloads Jupyter."""
    source = "print(day, period_start, period_end, flush=True); 1 / divisor"
    content = notebook("day = ''\ndivisor = 1", source, kernel="authors-own")
    project.write({"reports/daily sales.ipynb": content})
    values = {"notebook": "reports/daily sales.ipynb", "parameters": "divisor: 0"}
    name = install_with_code(project, "data-pipeline/jupyter-notebook", **values)
    run = run_day(project, name, "failed")
    assert "ZeroDivisionError" in run["cause_line"]
    assert printed(project.files(run)["daily sales.ipynb"]) == [DAY, *PERIOD]


def test_a_notebook_on_the_machine_may_not_overwrite_its_period(project):
    untagged = json.loads(notebook("period_start = '2020-01-01'", "print(period_start)"))
    untagged["cells"][0]["metadata"] = {}
    project.write({"in.ipynb": json.dumps(untagged)})
    values = {"notebook": project.folder / "in.ipynb", "covers": "previous-day"}
    values["papermill"] = data_tools.programs() / "papermill"
    run = InstalledJob(project.node, "data-pipeline/jupyter-notebook", **values).run()
    assert "would ignore the run's date" in run["cause_line"]


def test_a_notebook_without_code_or_covers_keeps_its_own_day(project):
    project.write({"in.ipynb": notebook("day = 'monday'", "print(day)")})
    values = {"notebook": project.folder / "in.ipynb", "output": project.folder / "out.ipynb"}
    values |= {"papermill": data_tools.programs() / "papermill", "schedule": "*/5 * * * *"}
    job = InstalledJob(project.node, "data-pipeline/jupyter-notebook", **values)
    copy = project.files(project.succeed(job.name))["in.ipynb"]
    assert (printed(copy), copy) == (["monday"], values["output"].read_bytes())
    project.write({"in.ipynb": "damaged"})
    run = job.run()
    assert (run["status"], project.files(run)) == ("failed", {})


# ---- dbt ----------------------------------------------------------------------------------------


def dbt_project(pg, schema, settings=""):
    output = {"type": "postgres", "host": "127.0.0.1", "port": pg.port, "user": USER}
    output |= {"dbname": "postgres", "schema": schema, "threads": 2}
    output["password"] = "{{ env_var('DBT_ENV_SECRET_PASSWORD') }}"
    return {
        "dbt_project.yml": "name: shop\nprofile: shop\nflags: {send_anonymous_usage_stats: false}\n"
        + settings,
        "profiles.yml": json.dumps({"shop": {"target": "prod", "outputs": {"prod": output}}}),
    }


def dbt_results(project, run):
    text = project.files(run)["dbt_results.csv"].decode()
    return {row["name"]: row for row in csv.DictReader(io.StringIO(text))}


SHOP = {
    "pyproject.toml": f"""
        [project]
        name = "shop"
        version = "1"
        requires-python = ">=3.11,<3.14"
        dependencies = {[name for name in data_tools.PACKAGES if name.startswith("dbt")]}
    """,
    "packages.yml": "packages: [{local: helpers}]",
    "helpers/dbt_project.yml": "name: helpers",
    "helpers/macros/day.sql": "{% macro day() %}'{{ var('day') }}'::date{% endmacro %}",
    "seeds/prices.csv": "id,price\n1,5\n2,7\n3,7\n",
    "models/orders.sql": "{{ config(materialized='table') }} select *, {{ helpers.day() }} as day,"
    " '{{ var('period_end') }}'::text as until from {{ ref('prices') }}",
    "models/schema.yml": "models: [{name: orders, columns: [{name: id, data_tests: [unique]}]}]",
    "snapshots/history.sql": "{% snapshot history %}"
    "{{ config(unique_key='id', strategy='check', check_cols='all') }}"
    "select * from {{ ref('prices') }}{% endsnapshot %}",
}


def test_dbt_runs_from_its_code_and_stores_each_result(project, pg):
    """This downloads dbt."""
    project.write(dbt_project(pg, "shop") | SHOP)
    name = install_with_code(project, "data-pipeline/dbt-build", password=SECRET)
    run = run_day(project, name)
    dates = pg.sql("SELECT DISTINCT day, until FROM shop.orders", "postgres")
    assert dates == f"{DAY}|{PERIOD[1]}"
    assert not run.get("warnings")
    expected = {"models": 3, "tests": 1, "orders.rows": 3, "unique_orders_id.failures": 0}
    assert run["metrics"].items() >= expected.items()
    assert run["metrics"]["orders.seconds"] > 0
    query = f"""SELECT name, type, status, rows, failures FROM run_file('{name}', 'dbt_results.csv')
        WHERE run_date = '{DAY}' AND seconds > 0 ORDER BY name"""
    assert project.node.request("POST", "/api/v1/sql", json={"sql": query})["rows"] == [
        ["history", "snapshot", "success", 3, None],
        ["orders", "model", "success", 3, None],
        ["prices", "seed", "success", 3, None],
        ["unique_orders_id", "test", "pass", None, 0],
    ]


def test_a_past_day_builds_its_own_batch_of_a_microbatch_model(project, pg):
    config = "materialized='incremental', incremental_strategy='microbatch', unique_key='at'"
    config += f", event_time='at', batch_size='day', begin='{DAY}'"
    days = f"generate_series('{DAY}'::timestamptz - interval '3 days', now(), '1 day') AS at"
    models = {
        "pyproject.toml": SHOP["pyproject.toml"],
        "models/events.sql": "{{ config(event_time='at') }} select at from " + days,
        "models/daily.sql": "{{ config(" + config + ") }} select at from {{ ref('events') }}",
    }
    project.write(dbt_project(pg, "batches") | models)
    run_day(project, install_with_code(project, "data-pipeline/dbt-build", password=SECRET))
    assert pg.sql("SELECT at::date FROM batches.daily", "postgres") == DAY


def test_a_failure_of_dbt_names_its_model_or_test(project, pg):
    files = {
        "models/broken.sql": "select missing_column",
        "models/later.sql": "select * from {{ ref('broken') }}",
        "models/own_day.sql": "select '{{ var('day') }}'::text as day",
        "tests/no_refunds.sql": "select * from generate_series(1, 2)",
    }
    project.write(dbt_project(pg, "failing", "vars: {day: monday}\ntarget-path: out") | files)
    values = {"project": project.folder, "dbt": data_tools.programs() / "dbt", "password": SECRET}
    job = InstalledJob(project.node, "data-pipeline/dbt-build", **values, select="broken+ own_day")
    run = job.run()
    assert run["status"] == "failed"
    assert "model broken" in run["cause_line"]
    assert "missing_column" in run["cause_line"]
    statuses = [(name, row["status"]) for name, row in dbt_results(project, run).items()]
    assert statuses == [("broken", "error"), ("later", "skipped"), ("own_day", "success")]
    preview = f"/api/v1/executions/{run['id']}/files/table?name=dbt_results.csv"
    assert project.node.request("GET", preview)["rows"][0][:3] == ["broken", "model", "error"]
    assert pg.sql("TABLE failing.own_day", "postgres") == "monday"

    run = job.change(select="no_refunds").run()
    assert "test no_refunds" in run["cause_line"]
    assert (job.metrics["no_refunds.failures"], job.metrics["test_failures"]) == (2, 2)

    project.write({"models/broken.sql": "select * from {{ ref('absent') }}"})
    run = job.run()
    assert "broken" in run["cause_line"]
    assert project.files(run) == {}  # the project still has the results of the earlier run


def test_the_metrics_of_dbt_stay_within_the_limit(project, pg):
    models = {f"models/m{n}.sql": "{{ config(materialized='table') }} select 1" for n in range(30)}
    tests = {f"tests/{n}_{'long' * 20}.sql": "select 1 where false" for n in range(25)}
    project.write(dbt_project(pg, "large") | models | tests)
    values = {"project": project.folder, "dbt": data_tools.programs() / "dbt", "password": SECRET}
    job = InstalledJob(project.node, "data-pipeline/dbt-build", **values)
    job.succeeds()
    totals = {name for name in job.metrics if "." not in name} | {"dbt_results.rows"}
    assert (len(job.metrics.keys() - totals), job.warnings) == (2 * 30 + 25, [])

    project.write({"models/more.sql": "select 1", "tests/other.sql": "select 1 where false"})
    run = job.run()
    assert (job.metrics.keys() - totals, job.metrics["rows"], job.warnings) == (set(), 30, [])
    assert len(dbt_results(project, run)) == 31 + 26


# ---- freshness ----------------------------------------------------------------------------------

TABLE = AWKWARD + "`é"
COLUMN = """Made "at" `x`; --"""
TYPES = {
    "postgresql": {"instant": "timestamptz", "local": "timestamp", "date": "date", "text": "text"},
    "mysql": {"instant": "timestamp(6) NULL", "local": "datetime", "date": "date", "text": "text"},
}


class Database:
    """A server whose own time zone is not UTC. Names are in double quotes on both systems."""

    def __init__(self, engine, port, name, execute):
        self.engine, self.execute = engine, execute
        self.values = {"engine": engine, "host": "127.0.0.1", "port": port, "database": name}
        self.values |= {"username": USER, "password": SECRET, "table": TABLE, "column": COLUMN}

    def fill(self, kind, *values):
        """Replace the table. The values of the kind `instant` are in UTC."""
        table, column = ('"' + name.replace('"', '""') + '"' for name in (TABLE, COLUMN))
        literals = ("NULL" if value is None else f"'{value}'" for value in values)
        self.execute(
            f"DROP TABLE IF EXISTS {table};"
            f"CREATE TABLE {table} ({column} {TYPES[self.engine][kind]});"
            + "".join(f"INSERT INTO {table} VALUES ({literal});" for literal in literals)
        )

    def job(self, node, **values):
        return InstalledJob(node, "monitoring/table-freshness", **self.values | values)


@pytest.fixture(scope="module", params=TYPES)
def database(request, certificate):
    if request.param == "postgresql":
        pg = request.getfixturevalue("pg")
        pg.sql("CREATE DATABASE shop", "postgres")
        pg.sql("ALTER DATABASE shop SET timezone = 'Asia/Tokyo'", "postgres")
        pg.sql("ALTER DATABASE shop SET datestyle = 'German'", "postgres")
        yield Database(
            "postgresql", pg.port, "shop", lambda sql: pg.sql(f"SET timezone = UTC; {sql}", "shop")
        )
        return
    setup = (
        f"CREATE USER {USER} IDENTIFIED BY '{PASSWORD}';\nGRANT ALL ON *.* TO {USER};\n"
        "DELETE FROM mysql.global_priv WHERE user = '';\nFLUSH PRIVILEGES;\n"
        "CREATE DATABASE shop;\nSET GLOBAL time_zone = '+09:00';\n"
    )
    with mariadb(certificate, setup) as server:
        client = ["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{server.port}", f"-u{USER}"]
        client += ["--default-character-set=utf8mb4", "shop", "-e"]
        settings = "SET time_zone = '+00:00', sql_mode = 'ANSI_QUOTES';"
        environment = os.environ | {"MYSQL_PWD": PASSWORD}
        yield Database(
            "mysql",
            server.port,
            "shop",
            lambda sql: shell_out(*client, settings + sql, env=environment),
        )


def hours_ago(hours, zone="UTC"):
    now = datetime.fromtimestamp(SystemClock().now_us() / 1e6, UTC)
    return (now - timedelta(hours=hours)).astimezone(ZoneInfo(zone)).replace(tzinfo=None)


@pytest.mark.parametrize(("kind", "zone"), [("instant", "UTC"), ("local", "America/New_York")])
def test_the_age_of_a_timestamp(node, database, kind, zone):
    database.fill(kind, hours_ago(50, zone), None, hours_ago(3, zone))
    job = database.job(node, column_timezone="America/New_York")
    job.succeeds()
    assert job.metrics == {"rows": 3, "age_seconds": pytest.approx(3 * 3600, abs=120)}
    run = job.change(max_age="1h90m", min_rows=4).run()
    assert run["status"] == "failed"
    for part in ("count is 3, expected at least 4", "is 3h0m", "expected at most 1h90m"):
        assert part in run["cause_line"]


def test_the_age_of_a_date_counts_from_the_end_of_its_day(node, database):
    day = hours_ago(72).date()
    database.fill("date", day)
    job = database.job(node, max_age="4d", column_timezone="Asia/Tokyo")
    job.succeeds()
    end = datetime.fromisoformat(f"{day}T15:00")  # midnight in Tokyo
    assert job.metrics["age_seconds"] == pytest.approx(
        (hours_ago(0) - end).total_seconds(), abs=120
    )


@pytest.mark.parametrize("values", [[], [None, None]])
def test_a_table_without_timestamps_is_not_fresh(node, database, values):
    database.fill("instant", *values)
    job = database.job(node, min_rows=0)
    job.fails("has no value up to now, expected one at most 26h old")
    assert job.metrics == {"rows": len(values)}


def test_a_value_in_the_future_does_not_hide_a_stale_table(node, database):
    database.fill("local", "2999-01-01", hours_ago(30))
    job = database.job(node)
    job.fails("is 30h0m")
    assert "in the future in 1 of the rows" in job.warnings[0]


@pytest.mark.parametrize(
    ("kind", "inside", "outside"),
    [
        ("instant", ["04 05:00:00", "05 04:59:59"], ["04 04:59:59", "05 05:00:00"]),
        ("local", ["04 06:00:00", "05 05:59:59"], ["04 05:59:59", "05 06:00:00"]),
        ("date", ["04", "04"], ["03", "05"]),
    ],
)
def test_the_rows_of_a_period(project, database, kind, inside, outside):
    database.fill(kind, None, *(f"2025-03-{value}" for value in inside + outside))
    values = {"covers": "previous-day", "timezone": "America/New_York", "max_age": "9999d"}
    job = database.job(project.node, **values, column_timezone="Europe/Berlin", min_period_rows=3)
    run = run_day(project, job.name, "failed")
    assert f"the row count for {DAY} is 2, expected at least 3" in run["cause_line"]
    assert (run["metrics"]["rows"], run["metrics"]["period_rows"]) == (5, 2)


def test_wrong_values_of_the_freshness_check_are_reported(node, database):
    database.fill("date", hours_ago(0).date())
    job = database.job(node, schema="public" if database.engine == "postgresql" else "shop")
    job.succeeds()
    job.check().succeeds()
    database.job(node, column="now()").fails("now()")
    database.job(node, table="(SELECT 1) t").fails("exist")
    database.job(node, column_timezone="Europe/Nowhere").fails("Europe/Nowhere is unknown")
    database.job(node, min_period_rows=1).fails("covers no period")
    database.job(node, covers="previous-hour", schedule="@hourly").fails("rows of an hour")
    database.fill("text", "yesterday")
    job.fails("has the type text")
    job.check().fails("Failed: the table")
