"""Runs the manual's SQL examples and the example notebook against a real node."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from engine.core.clock import SystemClock, to_datetime
from tests.kit.cluster import Node, cluster, wait_for
from tests.kit.programs import require_program

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
RUNS = 1_200
"""Runs every three hours for five months, which is more than the default limit for JSON."""
FAST_RUN = 1_100


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with cluster(tmp_path_factory.mktemp("manual"), 1) as nodes:
        node = nodes.leader()
        job = {"name": "nightly", "schedule": "0 0 29 2 *", "webhook": {"url": f"{node.url}/echo"}}
        node.request("POST", "/api/v1/jobs", json=job)
        now = to_datetime(SystemClock().now_us())
        starts = [now - timedelta(hours=3 * (RUNS - n)) for n in range(RUNS)]
        runs = [
            {
                "job_name": "nightly",
                "status": "success",
                "started_at": start.isoformat(),
                "completed_at": (
                    start + timedelta(seconds=2 if n == FAST_RUN else 60 + n % 7)
                ).isoformat(),
            }
            for n, start in enumerate(starts)
        ]
        node.request("POST", "/api/v1/history/import", json={"label": "old", "executions": runs})
        yield node


def examples(page: str, language: str, node: Node) -> list[str]:
    text = (ROOT / "docs" / "monitoring" / page).read_text(encoding="utf-8")
    text = text.replace("127.0.0.1:8080", node.http).replace(
        "~/.local/share/chronos/chronos-1", str(node.data_dir)
    )
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.DOTALL | re.MULTILINE)


def execute(command: list[str], node: Node, folder: Path) -> None:
    environment = os.environ | {
        "CHRONOS_URL": node.url,
        "PYTHONPATH": os.pathsep.join(map(str, (ROOT, ROOT / "app" / "sdk"))),
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
    }
    result = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stderr


@pytest.mark.external
def test_the_examples_of_the_sql_page_work(node: Node, tmp_path: Path) -> None:
    require_program("curl")
    (saved_query,) = examples("sql.md", "yaml", node)
    (tmp_path / "slow-nights.yaml").write_text(saved_query)
    execute(["bash", "-ec", "".join(examples("sql.md", "bash", node))], node, tmp_path)
    assert pq.read_metadata(tmp_path / "runs.parquet").num_rows == RUNS
    assert pa.ipc.open_stream((tmp_path / "runs.arrow").read_bytes()).read_all().num_rows == RUNS
    for sql in examples("sql.md", "sql", node):
        node.request("POST", "/api/v1/sql", json={"sql": sql})


def test_the_examples_of_the_notebooks_page_work(node: Node, tmp_path: Path) -> None:
    checks = f"""
assert 7 * 8 - 1 <= len(runs) <= 8 * 8 and 7 * 8 - 1 <= len(week) <= 8 * 8, (runs, week)
assert table.num_rows == count == {RUNS}
"""
    code = "".join(examples("notebooks.md", "python", node)) + checks
    execute([sys.executable, "-c", code], node, tmp_path)


def test_the_notebook_builds_a_detector_that_a_node_can_use(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    notebook = json.loads((ROOT / "data" / "notebooks" / "custom-detector.ipynb").read_bytes())
    cells = [cell for cell in notebook["cells"] if cell["cell_type"] == "code"]
    assert not any(cell["outputs"] for cell in cells)
    code = "\n".join("".join(cell["source"]) for cell in cells)
    check = "\nassert flagged['duration_ms'].tolist() == [2000], flagged"
    execute([sys.executable, "-c", code + check], node, tmp_path)

    package = tmp_path / "chronos-too-fast"
    project = tomllib.loads((package / "pyproject.toml").read_text())["project"]
    metadata = package / "chronos_too_fast-1.0.dist-info"  # as pip would write it
    metadata.mkdir()
    (metadata / "METADATA").write_text(
        f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: {project['version']}\n"
        + "".join(f"Requires-Dist: {required}\n" for required in project["dependencies"])
    )
    ((group, entries),) = project["entry-points"].items()
    ((name, target),) = entries.items()
    (metadata / "entry_points.txt").write_text(f"[{group}]\n{name} = {target}\n")
    monkeypatch.setenv("PYTHONPATH", str(package))
    monkeypatch.setattr(Node, "forks", None)
    node.stop()
    wait_for(node.start().healthy, what="the node is back")
    wait_for(lambda: node.request("GET", "/api/v1/jobs")["jobs"], what="the job is restored")
    scored = node.request("GET", f"/api/v1/jobs/default/nightly/anomalies?detector={name}")
    assert scored["detector"] == name
    assert "Suspiciously fast" in [detector["title"] for detector in scored["detectors"]]
