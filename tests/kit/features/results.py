"""A daily job with a table as its result, and what tests do with such results."""

import os
import subprocess
from tempfile import NamedTemporaryFile

from tests.kit.cluster import HTTP, PATIENCE_S, Node
from tests.kit.features.files import day, job
from tests.kit.forks import Forked

DAILY = {"schedule": "0 0 * * *", "covers": "previous-day"}
WRITE_TABLE = 'printf "day,amount\\n$CHRONOS_DATE,100\\n" > "$CHRONOS_FILES/t.csv"'


def daily_table(name="sales", before="true", **fields):
    """Return a job whose `t.csv` has an amount of 100, and differs from day to day."""
    return job(name, f"{before}; {WRITE_TABLE}", **DAILY, **fields)


def fill_days(project, name, days):
    """Run a job for each of the last days."""
    project.ctl(
        "repair", name, "--since", day(days), "--which", "all", "--force", "--yes", "--wait"
    )


def query_total(node, name="sales", where="true", headers=None):
    """Return the sum of a job's amounts, or the error's message."""
    sql = f"SELECT sum(amount)::INT FROM run_file('{name}', 't.csv') WHERE {where}"  # a test's
    response = HTTP.post(f"{node.url}/api/v1/sql", json={"sql": sql}, headers=headers, timeout=120)
    body = response.json()
    return body["data"]["rows"][0][0] if response.is_success else body["error"]["message"]


def stored_results(node):
    return [*node.data_dir.glob("run-files/stored/*/*")]


def age_results(nodes):
    """Make the nodes' results look as if they had arrived an hour ago."""
    for path in (path for node in nodes for path in stored_results(node)):
        os.utime(path, (path.stat().st_mtime - 3_600,) * 2)


def chronos(*arguments, **variables):
    """Run the server's program to its end."""
    arguments = [*map(str, arguments)]
    with NamedTemporaryFile("r") as stdout, NamedTemporaryFile("r") as stderr:
        server, streams = Node.forks.server(0), [os.devnull, stdout.name, stderr.name]
        pid = server.fork("app.cli.serve", arguments, streams, os.environ | variables, False)
        code = Forked(server, pid).wait(PATIENCE_S)
        return subprocess.CompletedProcess(arguments, code, stdout.read(), stderr.read())
