"""Seven nights of a pipeline on a real node, judged by the rows that it writes to PostgreSQL."""

from collections import Counter

import psycopg
import pytest
from typer.testing import CliRunner

from app.cli.main import app
from tests.kit.certificates import Authority
from tests.kit.cluster import wait_for
from tests.kit.programs import require_program
from tests.kit.servers.postgres import USER, postgres
from tests.kit.stepped_cluster import stepped_cluster

pytestmark = [pytest.mark.external, pytest.mark.slow, pytest.mark.cluster]

PASSWORD = "warehouse-password"
SCHEMA = """
CREATE TABLE results (stage text, day date, total bigint);
CREATE TABLE outages (stage text);
-- A stage that runs too early does not fail, but writes a wrong total.
CREATE PROCEDURE compute(name text, night date, sources text[]) LANGUAGE plpgsql AS $$ BEGIN
    ASSERT name NOT IN (SELECT stage FROM outages), 'the shop is unreachable';
    INSERT INTO results SELECT name, night, extract(day FROM night) + coalesce(sum(total), 0)
    FROM results WHERE day = night AND stage = ANY (sources);
END $$
"""
JOBS = {
    "orders": ("command", 2, []),
    "customers": ("workflow", 2, []),
    "rates": ("sql", 2, []),
    "stock": ("command", 2, []),
    "clean": ("sql", 2, ["orders"]),
    "segments": ("sql", 2, ["customers"]),
    "valuation": ("sql", 2, ["stock", "rates"]),
    "sales": ("workflow", 2, ["clean", "customers", "rates"]),
    "revenue": ("sql", 4, ["sales"]),
    "margins": ("sql", 4, ["sales", "valuation"]),
    "churn": ("command", 4, ["segments", "sales"]),
    "reorder": ("sql", 4, ["valuation"]),
    "ledger": ("sql", 4, ["revenue"]),
    "report": ("workflow", 4, ["revenue", "margins", "churn"]),
    "export": ("command", 4, ["report"]),
}
"""The kind, hour and upstream jobs of each job."""
UNAFFECTED = {"rates", "stock", "valuation", "reorder", "customers-fetch"}
"""The stages that succeed while the shop is unreachable."""


def stages_of(name):
    """Return the stages that a job computes, each with its sources."""
    kind, _, upstream = JOBS[name]
    if kind == "workflow":
        return {f"{name}-fetch": upstream, name: [f"{name}-fetch"]}
    return {name: upstream}


def expected_rows(*days):
    totals = {}
    for day in days:
        for name in JOBS:
            for stage, sources in stages_of(name).items():
                totals[stage, day] = day + sum(totals[source, day] for source in sources)
    return Counter((*key, total) for key, total in totals.items())


class Owner:
    def __init__(self, node, database, url):
        self.node, self.database, self._url = node, database, url

    def create_jobs(self):
        self.node.call("secrets", {"name": "pg", "value": PASSWORD})
        login = {"username": USER, "password": PASSWORD}
        self.node.call("connections", {"name": "warehouse", "url": self._url, **login})
        for name, (kind, hour, upstream) in JOBS.items():
            job = {"name": name, "schedule": f"0 {hour} * * *", "enabled": True}
            once = {"retry_policy": {"max_attempts": 1}}
            if upstream:
                waits = {"wait_for_repair": name == "ledger", "wait_for_previous": name == "ledger"}
                job["dependencies"] = {"depends_on": upstream, **waits}
            if kind == "workflow":
                fetch, store = stages_of(name).items()
                nodes = {
                    "fetch": {"type": "script", "config": self._command(*fetch), **once},
                    "store": {"type": "sql", "config": self._statement(*store), **once},
                }
                self.node.call("workflows", job | {"nodes": nodes, "edges": ["fetch -> store"]})
            else:
                options = (self._statement if kind == "sql" else self._command)(name, upstream)
                self.node.call("jobs", job | once | {"dispatch": {"type": kind, kind: options}})

    def _statement(self, stage, sources):
        return {
            "connection": "warehouse",
            "statement": f"CALL compute('{stage}', :day::date, ARRAY{sources}::text[])",
            "parameters": {"day": "${{ run.date }}"},
        }

    def _command(self, stage, sources):
        psql = require_program("/usr/lib/postgresql/*/bin/psql", "postgresql")
        statement = f"CALL compute('{stage}', '$DAY', ARRAY{sources}::text[])"
        return {
            "run": f'{psql} {self._url} -c "{statement}"',
            "env": {"DAY": "${{ run.date }}", "PGUSER": USER, "PGPASSWORD": "${secret:pg}"},
        }

    def sleep_through(self, day, waiting=()):
        for hour in (2, 4):
            self.node.step_to(f"{day} 0{hour}:00")
            due = {name for name, (_, due_at, _) in JOBS.items() if due_at <= hour}
            self.wait_for_jobs(day, due.difference(waiting))

    def wait_for_jobs(self, day, names):
        def have_ended():
            runs = self.node.call("executions?limit=60")["executions"]
            night = [run for run in runs if run["scheduled_time"].startswith(f"2027-03-{day}")]
            return names <= {run["job_name"] for run in night if run["completed_at"]}

        wait_for(have_ended, what=f"{names} end on {day} March")

    def chronosctl(self, line):
        result = CliRunner().invoke(app, ["--url", self.node.leader().url, *line.split()])
        assert result.exit_code == 0, result.output
        return result.output

    def rows(self):
        return Counter(
            self.database.execute("SELECT stage, extract(day FROM day)::int, total FROM results")
        )

    def wait_for_work_view(self, expected):
        query = {"sql": "SELECT outcome, is_repeated, count(*) FROM work GROUP BY ALL ORDER BY ALL"}
        wait_for(
            lambda: self.node.call("sql", query)["rows"] == expected, what=f"work has {expected}"
        )


@pytest.fixture
def owner(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    with postgres(PASSWORD, Authority(tmp_path).issue("127.0.0.1")) as server:
        url = f"postgresql://127.0.0.1:{server.port}/postgres?sslmode=disable"
        with (
            psycopg.connect(url, user=USER, password=PASSWORD, autocommit=True) as database,
            stepped_cluster(tmp_path, 1) as node,
        ):
            database.execute(SCHEMA)
            yield Owner(node, database, url)


def test_one_command_repairs_the_failed_night(owner):
    owner.create_jobs()
    for day in (11, 12, 13):
        owner.sleep_through(day)
        assert owner.rows() == expected_rows(*range(11, day + 1))

    owner.database.execute("INSERT INTO outages VALUES ('orders'), ('customers')")
    owner.sleep_through(14, waiting=["ledger"])
    assert {stage for stage, day, _ in owner.rows() if day == 14} == UNAFFECTED
    owner.wait_for_work_view([["failed", False, 2], ["missed", False, 8], ["succeeded", False, 49]])

    owner.node.step_to("15 01:00")  # on another date, which the repair must not use
    owner.database.execute("DELETE FROM outages")
    repair = "repair orders customers --since 7d --downstream --yes"
    assert "resume" in owner.chronosctl(repair)
    owner.wait_for_jobs(14, {"ledger"})
    assert owner.rows() == expected_rows(11, 12, 13, 14)
    assert "Nothing is outstanding" in owner.chronosctl(repair)

    for day in (15, 16, 17):
        owner.sleep_through(day)
    assert owner.rows() == expected_rows(*range(11, 18))
    owner.wait_for_work_view([["succeeded", False, 95], ["succeeded", True, 10]])
    assert {job["health"] for job in owner.node.call("jobs")["jobs"]} == {"healthy"}
