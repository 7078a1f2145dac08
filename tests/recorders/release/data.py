"""Records the data that a node of the code in the current directory writes.

`directory.tar.gz` is its data directory, `node.tar.gz` is what `chronos backup` makes of that,
and `backup.tar.gz` is its continuous backup.

The release recorder runs this file with the output folder as its argument.
"""

import hashlib
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path
from urllib.parse import urlencode

import yaml

from tests.kit.cluster import HTTP, Node, free_ports, target, wait_for
from tests.kit.modules import plugin
from tests.recorders.release.json_lines import to_lines

BACKUP_FOLDER = Path("/var/tmp/chronos-backup")
"""The log stores this path, so it is the same on every machine."""
ADMIN_KEY = "recorded-administrator-key"
PASSWORD = "recorded password 1"
SETTINGS = {
    "auth": {"type": "api_key", "keys": [{"name": "recorder", "key": ADMIN_KEY}]},
    "analytics": {"enabled": False},
    "dispatcher": {"commands": {"modes": ["host"]}},
}
PATHS = (
    *("jobs", "jobs/default%2Freport/versions", "workflows", "calendars", "pauses", "queries/runs"),
    *("incidents", "executions?limit=1000", "audit?limit=1000"),
)
"""Responses to record, besides those for resources and workflow runs."""
JOBS_WITH_CODE = ("extract", "count", "sales")
"""The jobs in the folder `project`."""


class Recording:
    def __init__(self, folder, target_url):
        http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
        self.config = folder / "settings.yaml"
        self.node = Node("n1", folder / "n1", http, raft, flags=("--config", str(self.config)))
        self.target_url = target_url

    def call(self, method, path, body=None, **options):
        headers = {"Authorization": f"Bearer {ADMIN_KEY}"} | options.pop("headers", {})
        return self.node.request(method, f"/api/v1/{path}", json=body, headers=headers, **options)

    def start(self, snapshot_interval):
        raft = {"snapshot_interval": snapshot_interval}
        cluster = {"backup_folders": [str(BACKUP_FOLDER)], "raft": raft}
        self.config.write_text(json.dumps(SETTINGS | {"cluster": cluster}))
        wait_for(self.node.start().healthy, what="the node is healthy")

    def create_resources(self):
        wasm = {"Content-Type": "application/wasm"}
        module = self.call("POST", "plugins/-/modules", content=plugin(), headers=wasm)["module"]
        next_month = time.strftime('"%FT%TZ"', time.gmtime(time.time() + 30 * 86_400))
        text = Path(__file__).with_name("documents.yaml").read_text()
        text = text.replace("TARGET", self.target_url).replace("MODULE", module)
        self.documents = yaml.safe_load(text.replace("NEXT_MONTH", next_month))
        self.call("POST", "apply", {"documents": self.documents})
        self.call("PUT", "users/operator/-/password", {"password": PASSWORD})
        self.key = self.call("POST", "keys", {"name": "deploy", "roles": ["admin"]})["secret"]
        self.call("POST", "calendars", {"name": "office", "dates": ["2026-12-24"]})
        self.call("POST", "queries", {"name": "runs", "sql": "SELECT count(*) FROM executions"})
        self.call("POST", "pauses", {"scope": "tag:stage:retired", "note": "Until further notice."})

    def run_jobs(self):
        for job in ("default%2Freport", "billing%2Finvoice", "default%2Ffailing"):
            run = self.call("POST", f"jobs/{job}/trigger")["id"]
            wait_for(lambda run=run: self.call("GET", f"executions/{run}").get("completed_at"))
        self.call("POST", "comments", {"about": f"run/{run}", "text": "This one is expected."})
        wait_for(lambda: self.call("GET", "jobs/default%2Ffrequent")["last_run"])
        self.call("POST", "jobs/default%2Ffrequent/disable")

    def apply_project(self):
        project = self.config.with_name("project")
        shutil.copytree(Path(__file__).with_name("project"), project)
        environment = os.environ | {"CHRONOS_URL": self.node.url, "CHRONOS_API_KEY": ADMIN_KEY}
        for name in ("jobs.yaml", "sales.py"):
            command = [sys.executable, "-m", "app.cli.main", "apply", "-f", project / name]
            subprocess.run(command, env=environment, check=True)

    def run_with_files(self, job):
        """Run a job with code, and return the SHA-256 of each of its files by download path."""
        path = f"executions/{self.call('POST', f'jobs/default%2F{job}/trigger')['id']}"
        wait_for(lambda: self.call("GET", path).get("completed_at"))
        assert self.call("GET", path)["status"] == "success", self.call("GET", path)
        files = wait_for(lambda: self.call("GET", f"{path}/files")["files"], what="the files")
        queries = (urlencode({"name": file["name"]}) for file in files)
        return self.checksums(f"{path}/files/download?{query}" for query in queries)

    def checksums(self, paths):
        headers = {"Authorization": f"Bearer {ADMIN_KEY}"}
        checksums = {}
        for path in paths:
            response = HTTP.get(f"{self.node.url}/api/v1/{path}", headers=headers)
            checksums[path] = hashlib.sha256(response.raise_for_status().content).hexdigest()
        return checksums

    def run_workflow(self, *, approve):
        run = self.call("POST", "workflows/default%2Fpublish/trigger")["id"]
        path = f"workflows/default%2Fpublish/runs/{run}"
        wait_for(lambda: '"waiting"' in json.dumps(self.call("GET", path)), what="an approval")
        if approve:
            self.call("POST", f"{path}/nodes/review/approve", {"note": "Fine."})
            wait_for(lambda: self.call("GET", path)["status"] == "success")
        return path

    def wait_for_backup(self, since=""):
        """Wait until the backup extends beyond `since`. New entries are added once a minute."""
        path = "backups/nightly/-/status"
        wait_for(lambda: (self.call("GET", path)["through"] or "") > since, what="the backup")

    def responses(self, *more_paths):
        wait_for(lambda: self.call("GET", "cluster/status")["history"]["lag_entries"] == 0)
        plurals = [kind["plural"] for kind in self.call("GET", "kinds")["kinds"]]
        return {path: self.call("GET", path) for path in (*plurals, *PATHS, *more_paths)}


def record(output):
    BACKUP_FOLDER.mkdir()
    with tempfile.TemporaryDirectory() as folder, target() as server:
        recording = Recording(Path(folder), server.url)
        try:
            _write(recording, output)
        finally:
            recording.node.stop()
            shutil.rmtree(BACKUP_FOLDER)


def _write(recording, output):
    node = recording.node
    recording.start(snapshot_interval="1s")
    recording.create_resources()
    recording.run_jobs()
    recording.apply_project()
    results = recording.run_with_files("extract") | recording.run_with_files("sales")
    finished = recording.run_workflow(approve=True)
    wait_for((node.data_dir / "raft" / "raft.snapshot").exists, what="a snapshot")
    node.stop()

    recording.start(snapshot_interval="24h")
    recording.call("POST", "backups", {"name": "nightly", "place": str(BACKUP_FOLDER)})
    recording.wait_for_backup()
    # What follows is only in the log tail, both of the data directory and of the backup.
    recording.call("PATCH", "jobs/default%2Freport", {"description": "Edited after the snapshot."})
    recording.call("POST", "semaphores", {"name": "after-snapshot", "permits": 1})
    results |= recording.run_with_files("count")
    waiting = recording.run_workflow(approve=False)
    code_paths = [f"jobs/default%2F{job}/code" for job in JOBS_WITH_CODE]
    code = recording.checksums(f"{path}/download" for path in code_paths)
    responses = recording.responses(finished, waiting, *code_paths)
    marker = recording.call("POST", "semaphores", {"name": "last-entry"})
    recording.wait_for_backup(since=marker["created_at"][:19])
    node.kill()

    (node.data_dir / "node.log").unlink()
    shutil.rmtree(node.data_dir / "plugins" / "compiled", ignore_errors=True)  # machine code
    shutil.rmtree(node.data_dir / "run-work", ignore_errors=True)  # has this machine's paths
    (node.data_dir / "run-logs/archive/ballast").unlink()  # random bytes that reserve space
    _archive(node.data_dir, output / "directory.tar.gz")
    archive = node.data_dir.with_name("node.tar.gz")
    command = [
        sys.executable,
        "-m",
        "app.cli.serve",
        "backup",
        archive,
        "--data-dir",
        node.data_dir,
    ]
    subprocess.run(command, check=True)
    shutil.copyfile(archive, output / "node.tar.gz")
    _archive(BACKUP_FOLDER, output / "backup.tar.gz")
    expected = {
        "secrets.key": (node.data_dir / "secrets.key").read_text(),
        "key": recording.key,
        "password": PASSWORD,
        "target": recording.target_url,
        "documents": recording.documents,
        "responses": responses,
        "code": code,
        "results": results,
    }
    (output / "expected.json").write_text(to_lines(expected, depth=2) + "\n")


def _archive(folder, path):
    with tarfile.open(path, "w:gz") as tar:
        tar.add(folder, ".", filter=_without_owner)


def _without_owner(member):
    member.uid = member.gid = 0  # Debian 12's Python has no `TarInfo.replace`
    member.uname = member.gname = ""
    return member


if __name__ == "__main__":
    record(Path(sys.argv[1]))
