"""Sets up the Airflow that `CHRONOS_AIRFLOW` names, on SQLite, or else a fake one."""

from __future__ import annotations

import json
import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from tests.kit import fake_airflow

RECORDING = Path(__file__).parents[1] / "data" / "imports" / "airflow-runs.json"
"""The DAGs of `test_airflow_integration.py`, as Airflow 3.3.2 serialized them."""


class Airflow(NamedTuple):
    """The variables that Airflow's commands need, and the export of its DAGs."""

    environment: dict[str, str]
    export: str


def set_up_airflow(home: Path, dags: str) -> Airflow:
    """Create an Airflow home directory that has the DAGs of one Python file."""
    (home / "dags").mkdir(parents=True)
    program = os.environ.get("CHRONOS_AIRFLOW")
    return _real(Path(program), home, dags) if program else _fake(home)


def _real(program: Path, home: Path, dags: str) -> Airflow:
    environment = {
        "PATH": f"{program.parent}:/usr/bin:/bin",
        "AIRFLOW_HOME": str(home),
        "AIRFLOW__CORE__LOAD_EXAMPLES": "False",
        "AIRFLOW__USAGE_DATA_COLLECTION__ENABLED": "False",
    }
    (home / "dags" / "dags.py").write_text(dags)
    for command in (["db", "migrate"], ["dags", "reserialize"]):
        subprocess.run([program, *command], env=environment, check=True)
    with closing(sqlite3.connect(home / "airflow.db")) as database:
        query = "SELECT data, is_paused FROM serialized_dag JOIN dag USING (dag_id)"
        rows = [
            json.loads(data) | {"is_paused": bool(is_paused)}
            for data, is_paused in database.execute(query)
        ]
    return Airflow(environment, json.dumps(rows))


def _fake(home: Path) -> Airflow:
    # Commands get the folder from a variable. The importer would take the number in a path such as
    # `pytest-99` for the exit status that skips a task, and leave every command to Airflow.
    export = RECORDING.read_text().replace("> /FOLDER", "> $FOLDER")
    export = export.replace("/FOLDER", str(home.parent))
    (home / "dags.json").write_text(export)
    shutil.copy(fake_airflow.__file__, home / "airflow.py")
    program = home / "airflow"
    program.write_text(f"#!{sys.executable}\nfrom airflow.__main__ import main\nmain()\n")
    program.chmod(0o755)
    paths = {"PATH": f"{home}:/usr/bin:/bin", "PYTHONPATH": str(home), "AIRFLOW_HOME": str(home)}
    return Airflow(paths | {"FOLDER": str(home.parent)}, export)
