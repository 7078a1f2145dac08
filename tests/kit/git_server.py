"""A Git repository served over HTTP with basic authentication."""

from __future__ import annotations

import os
import subprocess
import threading
from base64 import b64encode
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from tests.kit.programs import require_program

USER, TOKEN = "ann", "t0ken-of-the-forge"
GIT_IDENTITY = {
    f"GIT_{role}_{field}": value
    for role in ("AUTHOR", "COMMITTER")
    for field, value in (("NAME", "Ann"), ("EMAIL", "ann@example.com"))
}


class WorkTree:
    """A Git repository with a working tree."""

    def __init__(self, folder: Path):
        require_program("git")
        self.tree = folder / "jobs"
        self.tree.mkdir(parents=True)
        self.git("init", "--quiet", "--initial-branch=main")

    def git(self, *arguments: str) -> str:
        env = os.environ | GIT_IDENTITY | {"GIT_CONFIG_GLOBAL": os.devnull}
        ended = subprocess.run(
            ["git", *arguments], cwd=self.tree, env=env, capture_output=True, check=True
        )
        return ended.stdout.decode().strip()

    def commit(self, files: Mapping[str, str | None], *flags: str) -> str:
        """Commit files, removing those mapped to None, and return the commit hash."""
        for name, text in files.items():
            path = self.tree / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if text is None:
                path.unlink()
            else:
                path.write_text(text, encoding="utf-8")
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message=change", *flags)
        return self.git("rev-parse", "HEAD")


class GitServer(WorkTree):
    """An HTTP Git server. `commit` writes to its repository, as a push would."""

    def __init__(self, folder: Path):
        super().__init__(folder)
        self.folder = folder
        server = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.0"

            def do_GET(self) -> None:
                server.answer(self)

            do_POST = do_GET  # noqa: N815  # the name that http.server looks for

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def answer(self, asked: BaseHTTPRequestHandler) -> None:
        """Check the credentials and serve the request with `git http-backend`."""
        login = b64encode(f"{USER}:{TOKEN}".encode()).decode()
        if asked.headers["Authorization"] != f"Basic {login}":
            asked.send_response(401)
            asked.send_header("WWW-Authenticate", 'Basic realm="git"')
            asked.end_headers()
            return
        path, _, query = asked.path.partition("?")
        length = int(asked.headers.get("Content-Length") or 0)
        env = os.environ | {
            "GIT_PROJECT_ROOT": str(self.folder),
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_CONFIG_COUNT": "1",
            "GIT_CONFIG_KEY_0": "safe.directory",
            "GIT_CONFIG_VALUE_0": "*",
            "PATH_INFO": path.replace("/jobs.git", "/jobs/.git"),
            "QUERY_STRING": query,
            "REQUEST_METHOD": asked.command,
            "CONTENT_TYPE": asked.headers.get("Content-Type", ""),
            "HTTP_CONTENT_ENCODING": asked.headers.get("Content-Encoding", ""),
            "GIT_PROTOCOL": asked.headers.get("Git-Protocol", ""),
        }
        output = subprocess.run(
            ["git", "http-backend"],
            input=asked.rfile.read(length),
            env=env,
            capture_output=True,
            check=True,
        ).stdout
        head, _, body = output.partition(b"\r\n\r\n")
        lines = [line.split(": ", 1) for line in head.decode().split("\r\n")]
        status = next((text for name, text in lines if name == "Status"), "200")
        asked.send_response(int(status.split()[0]))
        for name, text in lines:
            if name != "Status":
                asked.send_header(name, text)
        asked.end_headers()
        asked.wfile.write(body)


@contextmanager
def git_server(folder: Path) -> Iterator[GitServer]:
    """Start a Git server, and close it on exit."""
    server = GitServer(folder)
    try:
        yield server
    finally:
        server.server.shutdown()
        server.server.server_close()
