"""Mock GitHub and GitLab pull request APIs, following their documentation.

`MockForge` serves the documented responses, and rejects a request of any other shape with a list of
what is wrong.
"""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple

from tests.kit.services import GITHUB, JSON, Service, one_of

SHA = "6dcb09b5b57875f334f61aebed695e2e4193db5e"
MARK = "<!-- chronos:ops -->"
OURS, OTHERS = {"id": 1, "name": "chronos"}, {"id": 2, "name": "ann"}
AUTH = "authorization:Bearer"


class Row(NamedTuple):
    """An expected request and its response. `more` means that another page follows."""

    asked: Service
    answer: Any
    more: bool = False


def _github(method: str, path: str, response: Any, status: int = 200, **options: Any) -> Row:
    has_next_page = options.pop("more", False)
    options |= {"content": JSON} if "body" in options else {}
    path = f"/api/v3/repos/ops/jobs/{path}"
    return Row(
        Service(method, "", path, status, AUTH, headers=GITHUB, **options), response, has_next_page
    )


def _gitlab(method: str, path: str, response: Any, status: int = 200, **options: Any) -> Row:
    options |= {"content": JSON} if "body" in options else {}
    return Row(Service(method, "", f"/api/v4/{path}", status, AUTH, **options), response)


PROJECT = "projects/ops%2Fjobs"
PULL = {"number": 7, "head": {"ref": "new", "sha": SHA}, "base": {"ref": "main", "sha": SHA}}
PULL |= {"html_url": "http://forge/7", "state": "open", "body": None}
MERGE = {"iid": 7, "sha": SHA, "source_branch": "new", "web_url": "http://forge/7"}
MERGE |= {"source_project_id": 3, "target_project_id": 3, "state": "opened", "description": None}
PAGED = {"per_page": "100", "page": "1"}
STATUS = {"description": str, "target_url": str}

ROWS: dict[str, Sequence[Row]] = {
    "github": (
        _github(
            "GET",
            "pulls",
            [PULL],
            query=PAGED | {"state": "open", "base": "main"},
        ),
        _github(
            "POST",
            f"statuses/{SHA}",
            {"state": "pending", "creator": OURS},
            201,
            body=STATUS
            | {"state": one_of("error", "failure", "pending", "success"), "context": "chronos/ops"},
        ),
        _github(
            "GET",
            "issues/7/comments",
            [{"id": 11, "body": f"{MARK}\nmine", "user": OTHERS}],
            query=PAGED,
            more=True,
        ),
        _github(
            "GET",
            "issues/7/comments",
            [{"id": 12, "body": f"{MARK}\r\nold", "user": OURS}],
            query={"per_page": "100", "page": "2"},
        ),
        _github("PATCH", "issues/comments/12", {"id": 12}, body={"body": f"{MARK}\nplan"}),
        _github("GET", "issues/8/comments", [], query=PAGED),
        _github("POST", "issues/8/comments", {"id": 13}, 201, body={"body": f"{MARK}\nplan"}),
        _github(
            "GET",
            "pulls",
            [PULL | {"state": "closed"}],
            query=PAGED | {"state": "all", "base": "main", "head": "ops:new"},
        ),
        _github(
            "POST",
            "pulls",
            PULL,
            201,
            body={"title": str, "head": "new", "base": "main", "body": str},
        ),
        _github("PATCH", "pulls/7", PULL, body={"body": str}),
        _github("PATCH", "pulls/7", PULL, body={"state": one_of("open", "closed")}),
    ),
    "gitlab": (
        _gitlab(
            "GET",
            f"{PROJECT}/merge_requests",
            [MERGE],
            query=PAGED | {"state": "opened", "target_branch": "main"},
        ),
        _gitlab(
            "POST",
            f"projects/3/statuses/{SHA}",
            {"status": "pending", "author": OURS},
            201,
            body=STATUS
            | {
                "state": one_of("pending", "running", "success", "failed", "canceled", "skipped"),
                "name": "chronos/ops",
                "ref": "new",
            },
        ),
        _gitlab("GET", "user", OURS),
        _gitlab(
            "GET",
            f"{PROJECT}/merge_requests/7/notes",
            [
                {"id": 11, "body": f"{MARK}\nmine", "author": OTHERS},
                {"id": 12, "body": f"{MARK}\nold", "author": OURS},
            ],
            query=PAGED | {"sort": "asc"},
        ),
        _gitlab(
            "PUT",
            f"{PROJECT}/merge_requests/7/notes/12",
            {"id": 12},
            body={"body": f"{MARK}\nplan"},
        ),
        _gitlab(
            "GET",
            f"{PROJECT}/merge_requests/8/notes",
            [],
            query=PAGED | {"sort": "asc"},
        ),
        _gitlab(
            "POST",
            f"{PROJECT}/merge_requests/8/notes",
            {"id": 13},
            201,
            body={"body": f"{MARK}\nplan"},
        ),
        _gitlab(
            "GET",
            f"{PROJECT}/merge_requests",
            [MERGE | {"state": "closed"}],
            query=PAGED | {"state": "all", "target_branch": "main", "source_branch": "new"},
        ),
        _gitlab(
            "POST",
            f"{PROJECT}/merge_requests",
            MERGE,
            201,
            body={"title": str, "source_branch": "new", "target_branch": "main"}
            | {"description": str},
        ),
        _gitlab("PUT", f"{PROJECT}/merge_requests/7", MERGE, body={"description": str}),
        _gitlab(
            "PUT",
            f"{PROJECT}/merge_requests/7",
            MERGE,
            body={"state_event": one_of("close", "reopen")},
        ),
    ),
}


class MockForge:
    """A mock forge server. `asked` lists the method and path of each request received."""

    def __init__(self, rows: Sequence[Row]):
        self.asked: list[str] = []
        peer = self

        class Handler(BaseHTTPRequestHandler):
            def answer(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
                peer.asked.append(f"{self.command} {self.path.partition('?')[0]}")
                tried = [
                    row.asked.faults(self.command, self.path, self.headers, body) for row in rows
                ]
                errors = min(tried, key=len)
                row = rows[tried.index(errors)]
                text = json.dumps(errors or row.answer).encode()
                self.send_response(422 if errors else row.asked.status)
                if row.more:
                    self.send_header("Link", f'<{peer.url}{self.path}&page=2>; rel="next"')
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_GET = do_POST = do_PUT = do_PATCH = answer  # noqa: N815

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()


@contextmanager
def mock_forge(name: str) -> Iterator[MockForge]:
    """Start the mock server of a forge, and close it on exit."""
    forge = MockForge(ROWS[name])
    try:
        yield forge
    finally:
        forge.server.shutdown()
        forge.server.server_close()
