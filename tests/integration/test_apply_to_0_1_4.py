"""An export of today's release can be applied to a cluster that is not upgraded yet."""

import subprocess
import sys

import pytest

from tests.kit.cluster import ROOT, Cluster
from tests.kit.releases import check_out

pytestmark = [pytest.mark.slow, pytest.mark.external]

JOBS = [
    {"name": "call", "url": "http://127.0.0.1:9/"},
    {"name": "short", "command": "true", "host": "web1"},
    {"name": "streams", "command": "true", "host": "web1", "separate_streams": True},
]


def chronosctl(node, *arguments, stdin=""):
    command = [sys.executable, "-m", "app.cli.main", "--url", node.url, *arguments]
    return subprocess.run(
        command, cwd=ROOT, input=stdin, capture_output=True, text=True, check=False
    )


def test_only_the_fields_that_change_no_result_are_left_out(tmp_path):
    clusters = Cluster(tmp_path / "new", 1), Cluster(tmp_path / "old", 1)
    new, old = (cluster.nodes[0] for cluster in clusters)
    old.source = check_out("0.1.4", tmp_path / "release")
    try:
        for cluster in clusters:
            cluster.start()
        for job in JOBS:
            new.request("POST", "/api/v1/jobs", json=job | {"schedule": "@manually"})
        export = chronosctl(new, "config", "export", "--jobs").stdout
        assert chronosctl(old, "job", "diff", "-f", "-", stdin=export).stdout.count("name:") == 3

        applied = chronosctl(old, "apply", "-f", "-", stdin=export)
        assert applied.stdout.count("created") == 3, applied.stderr
        assert "left out: defaulted, repeatable, separate_streams" in applied.stderr
        assert old.request("GET", "/api/v1/jobs/default/short")["guarantee"] == "at_most_once"
        listed = old.request("GET", "/api/v1/jobs?compact=true")["jobs"]
        (call,) = (job for job in listed if job["name"] == "call")
        assert "retry_policy" not in call["compact"], "a stated policy would also retry a 404"

        relying = export + "compatibility: [shebang_is_comment]\n"
        refused = chronosctl(old, "apply", "-f", "-", stdin=relying)
        assert refused.returncode
        assert "compatibility" in refused.stderr
    finally:
        for cluster in clusters:
            cluster.stop()
