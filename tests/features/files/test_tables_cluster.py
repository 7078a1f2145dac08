"""Tables that real commands store: their metrics, their anomalies, and SQL across their days."""

import json

import pytest

from app.features.sql.streaming import NOTICE_HEADER
from tests.kit.cluster import HTTP, PATIENCE_S, wait_for
from tests.kit.features.files import day, job, workflow
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.analytics, pytest.mark.cluster, pytest.mark.slow]

DAILY = {"schedule": "0 0 * * *", "covers": "previous-day", "code": "."}
STORE = 'cp orders.csv "$CHRONOS_FILES/orders-$CHRONOS_DATE.csv"; test ! -e fail'


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    settings = {"analytics": {"interval": "1s"}}
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1, **settings) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    project = Project(tmp_path / "project", node)
    project.write({"orders.csv": ""})
    return project


def sql(node, text):
    response = HTTP.post(f"{node.url}/api/v1/sql", json={"sql": text}, timeout=PATIENCE_S)
    return response.json()["data"]["rows"] if response.is_success else response.text


def run_day(project, name, ago, orders):
    project.write({"orders.csv": orders})
    project.apply()
    project.try_ctl("job", "run", name, "--date", day(ago), "--wait", "2m")
    return project.latest(name)


def test_sql_reads_the_current_result_of_each_day(project, node):
    project.apply(job("sales", STORE, **DAILY))
    run_day(project, "sales", 4, "id,amount\n1,10\n")
    run_day(project, "sales", 3, "id,amount\n2,0\n")
    run = run_day(project, "sales", 3, "id,amount,note\n2,20,\n3,5,late\n")
    project.write({"fail": ""})
    failed = run_day(project, "sales", 2, "id,amount\n9,999\n")

    run_day(project, "sales", 4, "id,amount\n1,666\n")  # a failed repeat keeps the result

    by_day = "SELECT run_date, sum(amount) FROM run_file('sales', 'orders-*.csv') GROUP BY 1"
    assert sorted(sql(node, by_day)) == [[day(4), 10], [day(3), 25]]
    notice = node.request("POST", "/api/v1/sql", json={"sql": by_day})["notice"]
    assert notice == f"sales has no successful run with orders-*.csv for {day(2)}"
    streamed = HTTP.post(
        f"{node.url}/api/v1/sql",
        json={"sql": by_day},
        headers={"Accept": "text/csv"},
        timeout=PATIENCE_S,
    )
    assert streamed.headers[NOTICE_HEADER] == notice
    project.write({"query.yaml": json.dumps({"kind": "query", "name": "days", "sql": by_day})})
    project.ctl("apply", "-f", project.folder / "query.yaml")
    assert (
        notice
        in HTTP.get(f"{node.url}/api/v1/reports/default/days?format=html", timeout=PATIENCE_S).text
    )
    assert "121118.78" in project.ctl("sql", "SELECT 121118.78::DOUBLE AS total").stdout
    printed = project.ctl("run", "files", "sales", f"orders-{day(4)}.csv", "--date", day(4))
    assert printed.stdout == "id,amount\n1,10\n"
    assert f"the latest one has orders-{day(3)}.csv" in sql(node, "FROM run_file('sales', 'x.csv')")
    assert "did you mean default/sales" in sql(node, "FROM run_file('sale', 'x.csv')")
    results = node.request("GET", "/api/v1/jobs/default/sales/results")["results"]
    assert [(each["execution_id"], each["date"], each["succeeded"]) for each in results[:2]] == [
        (failed["id"], day(2), False),
        (run["id"], day(3), True),
    ]

    files = f"/api/v1/executions/{run['id']}/files"
    [file] = node.request("GET", files)["files"]
    assert file["table"]["columns"][2] == {"name": "note", "type": "VARCHAR", "missing": 0.5}
    preview = node.request("GET", f"{files}/table?name={file['name']}&limit=1")
    assert (preview["rows"], preview["row_count"]) == ([[2, 20, None]], 2)
    assert run["metrics"] == {"orders.rows": 2}
    assert "2 rows, 3 columns" in project.ctl("run", "files", run["id"]).stdout

    (node.data_dir / "run-files" / "stored" / "default" / file["digest"]).unlink()
    assert f"of {day(3)} was lost" in sql(node, by_day)
    assert sql(node, by_day.replace("GROUP", f"WHERE run_date < '{day(3)}' GROUP"))[0][1] == 10

    project.ctl("repair", "sales", "--date", day(3), "--mark-wrong", "--note", "late", "--yes")
    project.ctl("repair", "sales", "--date", day(4), "--mark-done", "--note", "fine", "--yes")
    assert sql(node, by_day) == [[day(4), 10]]


def test_sql_reads_the_files_of_a_workflow_s_steps(project, node):
    copy = 'cp orders.csv "$CHRONOS_FILES/{}.csv"'.format
    steps = {"extract": copy("orders") + "; " + copy("both"), "load": copy("both")}
    project.apply(workflow("nightly", "extract>load", **steps) | DAILY)
    for ago in (3, 2):
        run_day(project, "nightly", ago, f"id\n{ago}\n")
    for ref, name in (("nightly", "orders"), ("nightly", "load/both"), ("nightly.load", "both")):
        rows = sql(node, f"FROM run_file('{ref}', '{name}.csv') ORDER BY 1")
        assert rows == [[day(3), 3], [day(2), 2]]
    assert "both have both.csv" in sql(node, "FROM run_file('nightly', 'both.csv')")

    project.apply(workflow("nightly", pull=steps["extract"]) | DAILY)
    run_day(project, "nightly", 1, "id\n1\n")
    body = {"sql": "FROM run_file('nightly', 'pull/orders.csv')"}
    assert f"{day(2)} and 1 earlier" in node.request("POST", "/api/v1/sql", json=body)["notice"]


def test_a_lost_column_is_an_anomaly_until_it_is_back(project, node):
    def anomalies():
        found = node.request("GET", "/api/v1/findings?job_id=default/watched&state=open")
        return found["findings"]

    project.apply(job("watched", STORE, **DAILY))
    run_day(project, "watched", 3, "id,amount\n1,10\n")
    broken = run_day(project, "watched", 2, "id\n2\n")
    [anomaly] = wait_for(anomalies, 90)
    assert (anomaly["type"], anomaly["execution_id"]) == ("table", broken["id"])
    assert anomaly["evidence"] == f"orders-{day(2)}.csv has lost the column amount"
    assert node.request("GET", f"/api/v1/findings/{anomaly['id']}/runs")["total"] <= 1
    run_day(project, "watched", 2, "id,amount\n2,20\n")
    wait_for(lambda: not anomalies(), 90)


def test_a_malformed_table_is_a_warning(project):
    project.write({"orders.csv": "a,b\n1,2\n3,4,5\n6,7\n"})
    project.apply(job("ragged", 'cp orders.csv "$CHRONOS_FILES"', code="."))
    assert project.succeed("ragged")["warnings"] == [
        "the table orders.csv is not watched, because its rows have different numbers of columns"
    ]


def test_tables_beyond_the_limits_say_so(project, node):
    def wide(columns, prefix):
        return (
            ",".join(f"{prefix}{number}" for number in range(columns))
            + "\n"
            + "1," * (columns - 1)
            + "1\n"
        )

    tables = {f"t/{number:02}.csv": "a\n1\n" for number in range(21)}
    tables |= {"t/00.csv": wide(1_001, "c"), "t/19.csv": wide(1_000, "c" * 150)}
    project.write(tables)
    project.apply(job("many", 'cp t/* "$CHRONOS_FILES"', code="."))
    run = project.succeed("many")
    files = node.request("GET", f"/api/v1/executions/{run['id']}/files")["files"]
    problems = [file["table_problem"] for file in files]
    assert "1,000 columns" in problems[0]
    assert problems[1:19] == [None] * 18
    assert "128 KiB" in problems[19]
    assert "20 tables" in problems[20]
    assert sql(node, "SELECT a FROM run_file('many', '20.csv')") == [[1]]
