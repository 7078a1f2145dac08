"""A chain passes each day through one staging table, and is judged by its rows in PostgreSQL."""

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
CREATE TABLE feed (day date PRIMARY KEY, amount int);
CREATE TABLE staging (amount int);
CREATE TABLE revenue (day date PRIMARY KEY, amount int);
CREATE TABLE reports (id serial, day date, amount int);
CREATE PROCEDURE "extract"(night date) LANGUAGE plpgsql AS $$ BEGIN
    ASSERT night IN (SELECT day FROM feed), 'the feed has not arrived';
    DELETE FROM staging;
    INSERT INTO staging SELECT amount FROM feed WHERE day = night;
END $$;
-- It is slow enough for the next day's extract to overwrite the table, if that were to start.
CREATE PROCEDURE "load"(night date) LANGUAGE plpgsql AS $$ BEGIN
    PERFORM pg_sleep(0.3);
    INSERT INTO revenue SELECT night, amount FROM staging
    ON CONFLICT (day) DO UPDATE SET amount = excluded.amount;
END $$;
CREATE PROCEDURE report(night date) LANGUAGE sql AS $$
    INSERT INTO reports (day, amount) SELECT day, amount FROM revenue WHERE day = night
$$
"""
JOB = """
name: {name}
{timing}
command:
  run: |
    {psql} '{url}' -c "CALL \\"{name}\\"('$CHRONOS_DATE')"
  env: {{PGUSER: {user}, PGPASSWORD: "${{secret:pg}}"}}
"""
TIMINGS = {
    "extract": "schedule: 0 18 * * *\ncovers: previous-day",
    "load": "dependencies: [extract]",
    "report": "dependencies: [load]",
}


class Owner:
    def __init__(self, cluster, database):
        self.cluster, self.database = cluster, database
        self._reported = 0

    def chronosctl(self, *arguments, stdin=None):
        url = self.cluster.leader().url
        result = CliRunner().invoke(app, ["--url", url, *arguments], input=stdin)
        assert result.exit_code == 0, result.output
        return result.output

    def deliver(self, day, amount):
        self.database.execute("DELETE FROM feed WHERE day = %s", [f"2027-03-{day}"])
        self.database.execute("INSERT INTO feed VALUES (%s, %s)", [f"2027-03-{day}", amount])

    def expect_reports(self, *expected):
        """Wait for exactly these further reports, as (day, amount), and for the chain's end."""
        query = "SELECT extract(day FROM day)::int, amount FROM reports ORDER BY id OFFSET %s"

        def reports():
            return self.database.execute(query, [self._reported]).fetchall()

        wait_for(lambda: len(reports()) >= len(expected), what=f"the reports {expected}")
        wait_for(lambda: "open" not in self.outcomes())
        assert reports() == [*expected]
        self._reported += len(expected)

    def outcomes(self):
        return [work["outcome"] for work in self.cluster.call("work?since=30d")["work"]]


@pytest.fixture
def owner(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    psql = require_program("/usr/lib/postgresql/*/bin/psql", "postgresql")
    with postgres(PASSWORD, Authority(tmp_path).issue("127.0.0.1")) as server:
        url = f"postgresql://127.0.0.1:{server.port}/postgres?sslmode=disable"
        with (
            psycopg.connect(url, user=USER, password=PASSWORD, autocommit=True) as database,
            stepped_cluster(tmp_path, 1) as cluster,
        ):
            database.execute(SCHEMA)
            cluster.call("secrets", {"name": "pg", "value": PASSWORD})
            documents = (
                JOB.format(name=name, timing=timing, psql=psql, url=url, user=USER)
                for name, timing in TIMINGS.items()
            )
            owner = Owner(cluster, database)
            owner.chronosctl("apply", "-f", "-", stdin="---".join(documents))
            yield owner


def test_each_mishap_takes_at_most_one_command(owner):
    cluster = owner.cluster
    owner.deliver("09", 900)
    cluster.step_to("10 18:00")
    owner.expect_reports((9, 900))

    # The data of two days is late.
    for day, missed in ((11, 2), (12, 4)):
        cluster.step_to(f"{day} 18:00")
        wait_for(lambda missed=missed: owner.outcomes().count("missed") == missed)
    for day in range(10, 17):
        owner.deliver(day, 100 * day)
    owner.chronosctl("repair", "extract", "--downstream", "--yes")
    owner.expect_reports((10, 1000), (11, 1100))

    # A day was wrong.
    owner.deliver(10, 1001)
    redo = ("--date", "2027-03-10", "--which", "all", "--downstream", "--yes")
    owner.chronosctl("repair", "extract", *redo)
    owner.expect_reports((10, 1001))

    # The chain moves to a time that has passed.
    cluster.step_to("13 08:00")
    wait_for(lambda: cluster.call("work/grid?days=1")["days"] == ["2027-03-13"])
    moved = owner.chronosctl("job", "set", "extract", "schedule=0 6 * * *")
    assert "the next run is for 2027-03-12, and starts now" in moved
    owner.expect_reports((12, 1200))

    owner.chronosctl("job", "set", "extract", "name=fetch")
    cluster.step_to("14 06:00")
    owner.expect_reports((13, 1300))

    # The machine is off for two nights.
    (node,) = cluster.nodes
    assert node.stop() == 0
    cluster.step_to("16 09:00")
    node.start()
    owner.expect_reports((14, 1400), (15, 1500))

    assert owner.outcomes() == ["succeeded"] * 21
    assert "Nothing is outstanding" in owner.chronosctl("repair", "fetch", "--downstream")
