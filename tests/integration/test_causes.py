"""Tests that reports, troubleshooting, lists and commands all show a failure's one cause."""

import sys

import pytest
from typer.testing import CliRunner

from app.cli.main import app
from engine.core.clock import MINUTE_US, SystemClock, rfc3339
from tests.kit.cluster import Cluster, wait_for

pytestmark = pytest.mark.slow

PROGRAMS = {
    "key": ("{}['day']", "KeyError: 'day'"),
    "file": ("open('/no/such/orders.csv')", "FileNotFoundError: [Errno 2] No such file or"),
    "value": ("int('many')", "ValueError: invalid literal for int()"),
    "refused": ("raise ConnectionRefusedError(111, 'Connection refused')", "ConnectionRefusedEr"),
}
REPORTS = 'printf "rows=1200\\ntable=orders\\nwarning=3 rows rejected\\n" >> "$CHRONOS_OUTPUT"'


def run_command(node, name, command):
    job = {
        "name": name,
        "schedule": "@yearly",
        "enabled": True,
        "retry_policy": {"max_attempts": 1},
    }
    target = {"type": "command", "command": {"run": command}}
    node.request("POST", "/api/v1/jobs", json=job | {"dispatch": target})
    return node.request("POST", f"/api/v1/jobs/{name}/trigger?wait=30s")


def import_gateway_failures(node):
    at = rfc3339(SystemClock().now_us() - MINUTE_US)
    runs = [
        {"job_name": host, "namespace": "old", "status": "failed", "scheduled_time": at}
        | {"completed_at": at, "error": f"502 Bad Gateway for url 'https://{host}.example/{host}'"}
        for host in ("shop", "bank", "mail")
    ]
    node.request("POST", "/api/v1/history/import", json={"label": "old", "executions": runs})


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("causes")
    (folder / "commands.yaml").write_text("dispatcher: {commands: {modes: [host]}}")
    nodes = Cluster(folder, 1)
    nodes.nodes[0].flags = ("--config", str(folder / "commands.yaml"))
    try:
        node = nodes.start().leader()
        for name, (code, _) in PROGRAMS.items():
            run_command(node, name, f'{sys.executable} -c "{code}"')
        import_gateway_failures(node)
        wait_for(lambda: sql(node, "SELECT count(*) FROM runs") == [[7]], what="the export")
        yield node
    finally:
        nodes.stop()


def sql(node, text):
    return node.request("POST", "/api/v1/sql", json={"sql": text})["rows"]


def chronosctl(node, *arguments):
    return CliRunner().invoke(app, ["--url", node.url, *arguments]).output


def assert_has_each_cause_once(texts):
    for _, cause in PROGRAMS.values():
        assert sum(cause in text for text in texts) == 1, (cause, texts)


def test_the_failures_report_has_one_row_for_each_cause(node):
    until = rfc3339(SystemClock().now_us() + MINUTE_US)
    report = node.request("GET", "/api/v1/reports/failures", params={"to": until})
    tables = {table["name"]: table for part in report["sections"] for table in part["tables"]}
    (gateway, failures, jobs, *_), *others = tables["by_cause"]["rows"]
    assert "Bad Gateway for url '<url>'" in gateway
    assert (failures, jobs, len(others)) == (3, 3, 4)
    assert_has_each_cause_once([row[0] for row in others])


def test_the_most_common_errors_are_causes(node):
    question = {"input": "most common errors"}
    rows = sql(node, node.request("POST", "/api/v1/assistant/query", json=question)["sql"])
    assert len(rows) == 5
    assert_has_each_cause_once([str(row[0]) for row in rows])


def test_troubleshooting_rules_are_applied_to_the_cause(node):
    output = chronosctl(node, "job", "troubleshoot", "file")
    assert "1 x exit status 1: FileNotFoundError" in output
    assert "1. Correct the path" in output
    assert "1. Read the command's output" in chronosctl(node, "job", "troubleshoot", "value")


def test_lists_show_the_cause(node):
    causes = node.request("GET", "/api/v1/overview")["causes"]
    assert_has_each_cause_once([cause["latest"]["error_line"] for cause in causes])
    letters = node.request("GET", "/api/v1/dead-letters")["dead_letters"]
    assert_has_each_cause_once([letter["cause_line"] for letter in letters])
    for command in ("run list", "run dead-letter list", "search KeyError"):
        assert "KeyError: 'day'" in chronosctl(node, *command.split()), command


def test_commands_that_show_one_run_name_its_cause(node):
    output = chronosctl(node, "job", "run", "key", "--wait", "30s")
    assert "exit status 1: KeyError: 'day'" in output
    lines = chronosctl(node, "run", "get", output.split()[0]).splitlines()
    assert ["cause:", "KeyError:", "'day'"] in [line.split() for line in lines]


def test_job_why_names_the_cause(node):
    run_command(node, "often", "echo 'ERROR: disk full' >&2; exit 1")
    node.request("PATCH", "/api/v1/jobs/often", json={"schedule": "@every 1s"})
    query = "SELECT scheduled_time FROM runs WHERE job_name = 'often' AND trigger = 'schedule'"
    (at,), *_ = wait_for(lambda: sql(node, f"{query} AND is_failure"), what="a scheduled run")
    node.request("PATCH", "/api/v1/jobs/often", json={"enabled": False})
    assert "exit status 1: ERROR: disk full" in chronosctl(node, "job", "why", "often", at)


def test_run_get_shows_what_a_run_reported(node):
    output = chronosctl(node, "run", "get", run_command(node, "load", REPORTS)["id"])
    assert "warnings:\n  3 rows rejected\n\nmetrics:\n  rows:  1200\n" in output
    assert "outputs:\n  table:  orders\n" in output
    assert "cpu_time:" in output
    assert "peak_memory:" in output
