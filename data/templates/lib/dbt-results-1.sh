# Prints the Python interpreter of dbt's environment, or else that of the machine.
find_python() {
  local program
  program=$(readlink -f "$(command -v "$DBT")")
  command -v "${program%/*}/python3" || command -v python3
}

# report_results STARTED: turns the results that dbt has written since that Unix time into a table,
# metrics and an error message. It fails if there are none.
report_results() {
  local python
  python=$(find_python) || return
  "$python" -I -X utf8 - "$1" <<'PYTHON'
import csv
import hashlib
import json
import os
import re
import sys
from collections import Counter
from datetime import datetime
from pathlib import Path

# An attempt can report 100 values, so a run with more models or tests reports only their totals.
# The slowest ones would differ between runs, and a metric that disappears is an anomaly.
MODELS_WITH_METRICS = 30
TESTS_WITH_METRICS = 25
METRIC_PREFIX = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]{0,54}")
FAILURES_NAMED = 5
MODEL_TYPES = ("model", "seed", "snapshot")
TEST_TYPES = ("test", "unit_test")
COLUMNS = ("name", "type", "status", "seconds", "rows", "failures", "message", "unique_id")


def target_folder():
    project = Path("dbt_project.yml").read_text(errors="replace")
    setting = re.search(r"""(?m)^target-path:\s*["']?([^"'#\n]+)""", project)
    return Path(os.environ.get("DBT_TARGET_PATH") or (setting[1].strip() if setting else "target"))


def read_results(started):
    try:
        document = json.loads((target_folder() / "run_results.json").read_text())
    except FileNotFoundError:
        sys.exit(1)
    written = datetime.fromisoformat(document["metadata"]["generated_at"][:19] + "+00:00")
    is_from_earlier_run = written.timestamp() <= started
    if is_from_earlier_run:
        sys.exit(1)
    return document["results"]


def table_row(result):
    kind, _package, name = result["unique_id"].split(".", 2)
    rows = (result.get("adapter_response") or {}).get("rows_affected")
    has_rows = kind in MODEL_TYPES and rows is not None and rows >= 0  # a view has -1
    message = re.sub(r"\x1b\[[0-9;]*m", "", result.get("message") or "")
    if password := os.environ.get("DBT_ENV_SECRET_PASSWORD"):
        message = message.replace(password, "***")  # or else the file would be withheld
    return {
        "name": re.sub(r"\.[0-9a-f]{10}$", "", name) if kind == "test" else name,
        "type": kind,
        "status": result["status"],
        "seconds": round(float(result["execution_time"]), 3),
        "rows": rows if has_rows else None,
        "failures": result.get("failures") if kind in TEST_TYPES else None,
        "message": " ".join(message.split()),
        "unique_id": result["unique_id"],
    }


def write_table(nodes, folder):
    with open(Path(folder, "dbt_results.csv"), "w", newline="") as file:
        writer = csv.DictWriter(file, COLUMNS, lineterminator="\n")
        writer.writeheader()
        writer.writerows(nodes)


def metrics_of(nodes):
    name_counts = Counter(node["name"] for node in nodes)

    def prefix(node):
        name = node["name"]
        if METRIC_PREFIX.fullmatch(name) and name_counts[name] == 1:
            return name
        start = re.sub(r"^(?=\d)|[^A-Za-z0-9_]", "_", name)[:46]
        return f"{start}-{hashlib.sha256(node['unique_id'].encode()).hexdigest()[:8]}"

    models = [node for node in nodes if node["type"] in MODEL_TYPES]
    tests = [node for node in nodes if node["type"] in TEST_TYPES]
    metrics = {
        "models": len(models),
        "tests": len(tests),
        "rows": sum(node["rows"] or 0 for node in models),
        "test_failures": sum(node["failures"] or 0 for node in tests),
        "slowest_model_seconds": max((node["seconds"] for node in models), default=0),
    }
    if len(models) <= MODELS_WITH_METRICS:
        for node in models:
            if node["status"] == "success":
                metrics[f"{prefix(node)}.seconds"] = node["seconds"]
            if node["rows"] is not None:
                metrics[f"{prefix(node)}.rows"] = node["rows"]
    else:
        print(f"Above {MODELS_WITH_METRICS} models, only dbt_results.csv has each one's result.")
    if len(tests) <= TESTS_WITH_METRICS:
        for node in tests:
            if node["failures"] is not None:
                metrics[f"{prefix(node)}.failures"] = node["failures"]
    else:
        print(f"Above {TESTS_WITH_METRICS} tests, only dbt_results.csv has each one's result.")
    return metrics


def has_failed(node):
    return node["status"] in ("error", "fail", "partial success")


def failure_message(failed):
    names = ", ".join(f"{node['type']} {node['name']}" for node in failed[:FAILURES_NAMED])
    others = f" and {len(failed) - FAILURES_NAMED} more" if len(failed) > FAILURES_NAMED else ""
    return f"Error: dbt {names}{others} failed: {failed[0]['message'][:500]}"


nodes = [table_row(result) for result in read_results(int(sys.argv[1]))]
# The console previews the first rows. The order of names keeps a failure's cause the same.
nodes.sort(key=lambda node: (not has_failed(node), node["status"] != "warn", node["unique_id"]))
if os.path.isdir(os.environ.get("CHRONOS_FILES", "")):
    write_table(nodes, os.environ["CHRONOS_FILES"])
with open(os.environ.get("CHRONOS_OUTPUT") or os.devnull, "a") as output:
    output.writelines(f"{name}={value}\n" for name, value in metrics_of(nodes).items())
if failed := [node for node in nodes if has_failed(node)]:
    print(failure_message(failed), file=sys.stderr)
PYTHON
}
