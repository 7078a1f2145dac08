"""Folders of code that are applied to real nodes, and a package index on loopback for them."""

from __future__ import annotations

import json
import threading
import zipfile
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import yaml
from typer.testing import CliRunner

from app.cli.main import app
from tests.kit.cluster import Cluster, wait_for
from tests.kit.command_jobs import ended


@contextmanager
def nodes_with_commands(folder, count, modes=("host",), **settings):
    """Provide a started cluster whose nodes run commands."""
    folder.mkdir(exist_ok=True)
    config = {"dispatcher": {"commands": {"modes": [*modes]}}, **settings}
    (folder / "chronos.yaml").write_text(json.dumps(config))
    nodes = Cluster(folder, count)
    for node in nodes.nodes:
        node.flags = ("--config", str(folder / "chronos.yaml"))
    try:
        nodes.start()
        wait_for(
            lambda: all(n.status()["cluster_level"] == n.status()["level"] for n in nodes.up())
        )
        yield nodes
    finally:
        nodes.stop()


def write_files(folder, files):
    """Write texts or bytes by relative path. A file with a shebang line is executable."""
    for name, content in files.items():
        data = content.encode() if isinstance(content, str) else content
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
        (folder / name).chmod(0o755 if data.startswith(b"#!") else 0o644)


class Project:
    """A folder with job documents, and `chronosctl` for a node."""

    def __init__(self, folder, node):
        self.folder, self.node = folder, node
        folder.mkdir(exist_ok=True)

    def write(self, files):
        write_files(self.folder, files)

    def try_ctl(self, *arguments, typed=None):
        result = CliRunner().invoke(app, ["--url", self.node.url, *map(str, arguments)], typed)
        if result.exception is not None and not isinstance(result.exception, SystemExit):
            raise result.exception
        return result

    def ctl(self, *arguments):
        result = self.try_ctl(*arguments)
        assert result.exit_code == 0, result.output
        return result

    def apply(self, *documents):
        """Apply these documents, or the last ones again."""
        if documents:
            self.write({"chronos.yaml": yaml.safe_dump_all(documents)})
        return self.ctl("apply", "-f", self.folder / "chronos.yaml")

    def run(self, job):
        """Run a job by hand, and return the finished run."""
        run = self.node.request("POST", f"/api/v1/jobs/default/{job}/trigger")
        return ended(self.node, run["id"])

    def succeed(self, job):
        run = self.run(job)
        assert run["status"] == "success", (run["error"], run["response"])
        return run

    def repair(self, job, *options):
        """Repair a job, or run a `--date`, and return its latest run afterwards."""
        if "--date" in options:
            self.ctl("job", "run", job, *options, "--wait", "6m")  # it may install packages
        else:
            assert "nothing" not in self.try_ctl("repair", job, *options, "--yes", "--wait").output
        return self.latest(job)

    def latest(self, job):
        runs = self.node.request("GET", f"/api/v1/jobs/default/{job}/executions")["executions"]
        return ended(self.node, max(runs, key=lambda run: run["started_at"] or "")["id"])

    def files(self, run):
        """Return the content of a run's stored files, by name."""
        listed = self.node.request("GET", f"/api/v1/executions/{run['id']}/files")["files"]
        names = [file["name"] for file in listed if file["digest"]]
        return {name: self.ctl("run", "files", run["id"], name).stdout_bytes for name in names}


class PackageIndex(ThreadingHTTPServer):
    """Serves wheels of a module that holds its own version. `downloads` lists the requests."""

    def __init__(self, folder):
        self.folder, self.downloads = folder, []
        folder.mkdir()
        index = self

        class Handler(SimpleHTTPRequestHandler):
            def log_request(self, *_):
                if self.command == "GET" and self.path.endswith(".whl"):
                    index.downloads.append(self.path)

            def log_message(self, *_):
                pass

        super().__init__(("127.0.0.1", 0), partial(Handler, directory=folder))
        self.url = f"http://127.0.0.1:{self.server_port}/"

    def publish(self, name, version):
        info = f"{name}-{version}.dist-info"
        (self.folder / name).mkdir(exist_ok=True)
        files = {
            f"{name}.py": f"VERSION = {version!r}",
            f"{info}/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}",
            f"{info}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any",
            f"{info}/RECORD": "",
        }
        path = self.folder / name / f"{name}-{version}-py3-none-any.whl"
        with zipfile.ZipFile(path, "w") as wheel:
            for member, text in files.items():
                wheel.writestr(
                    zipfile.ZipInfo(member), text
                )  # without a time, so its hash is fixed


@contextmanager
def package_index(folder, monkeypatch):
    """Provide an index, which is the only one that uv asks when it locks."""
    with PackageIndex(folder) as index:
        monkeypatch.setenv("UV_DEFAULT_INDEX", index.url)
        monkeypatch.setenv("UV_NO_CACHE", "1")
        thread = threading.Thread(target=index.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield index
        finally:
            index.shutdown()
            thread.join()
