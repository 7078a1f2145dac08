"""Success conditions and plugins see the real request and response, on a real node."""

import gzip
import json
import threading
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count

import pytest

from tests.kit.cluster import Cluster
from tests.kit.features.plugins import add_plugin, run_job
from tests.kit.modules import constant_plugin, plugin
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

OK = "response.json.ok"
TWICE = {"max_attempts": 2, "initial_interval": "1ms"}
NUMBERS = count()
RECEIVED = defaultdict(list)
BODIES = {}
SIGNATURES = {}


class Service(BaseHTTPRequestHandler):
    """Responds to `/STATUS/OK/SIZE/ENCODING`. A 202 points to the same response with 200."""

    def do_GET(self):
        BODIES[self.headers["X-Job"]] = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        RECEIVED[self.headers["X-Job"]].append(self.path)
        SIGNATURES[self.headers["X-Job"]] = self.headers["X-Signed"]
        _, status, is_ok, size, encoding = self.path.split("/")
        body = json.dumps({"log": "x" * int(size), "ok": is_ok == "ok"}).encode()
        body = gzip.compress(body) if encoding == "gzip" else body
        self.send_response(int(status))
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Content-Encoding", encoding)
        self.send_header("X-Token", "t" * 3000)
        if status == "202":
            self.send_header("Location", self.path.replace("202", "200"))
            self.send_header("Retry-After", "1")
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET  # noqa: N815  # the name that http.server calls

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def service():
    with ThreadingHTTPServer(("127.0.0.1", 0), Service) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    nodes = Cluster(tmp_path_factory.mktemp("responses"), 1).start()
    yield nodes.leader()
    nodes.stop()


def run(node, protocol, options, prefix="job", **fields):
    name = f"{prefix}-{next(NUMBERS)}"
    if protocol == "http":
        options = {"headers": {"X-Job": name}, "success_codes": [200, 502], **options}
    job = {"name": name, "schedule": "@manually", "enabled": True, **fields}
    if protocol != "workflow":
        job |= {"retry_policy": TWICE, "guarantee": "at_most_once"}
    job["dispatch"] = {"type": protocol, protocol: options}
    node.request("POST", "/api/v1/jobs", json=job)
    return run_job(node, name)


@pytest.mark.parametrize(
    ("path", "error"),
    [
        ("200/ok/3000000/identity", ""),
        ("200/ok/3000000/gzip", ""),
        ("502/ok/0/identity", ""),
        ("200/no/70000/identity", "the success condition is false"),
        ("502/no/0/identity", "the success condition is false"),
        ("500/ok/0/identity", "HTTP 500"),
        ("200/ok/5000000/identity", "exceeds the limit of 4 MiB"),
        ("200/ok/5000000/gzip", "exceeds the limit of 4 MiB"),
    ],
)
def test_a_condition_reads_the_whole_http_response(node, service, path, error):
    condition = f"{OK} && size(response.headers['x-token']) == 3000"
    ended = run(node, "http", {"url": f"{service}/{path}"}, success_condition=condition)
    assert ended["status"] == ("failed" if error else "success"), ended["error"]
    assert error in ended["error"]
    assert len(RECEIVED[ended["job_name"]]) == (2 if error else 1)
    assert len(ended["response"]) <= 4096


def test_a_condition_waits_for_the_last_poll(node, service):
    webhook = {"url": f"{service}/202/no/9000/identity", "accepted": {"timeout": "5m"}}
    ended = run(node, "http", webhook, success_condition=OK)
    assert "is false" in ended["error"]
    assert [path[1:4] for path in RECEIVED[ended["job_name"]]] == ["202", "200"] * 2


@pytest.mark.parametrize(("word", "calls"), [("ok", ["/200/ok/70000/gzip"]), ("no", [])])
def test_a_step_passes_on_its_output_only_if_its_condition_holds(node, service, word, calls):
    first = {"url": f"{service}/200/{word}/70000/identity"}
    url = service + "/200/ok/${{ size(steps.first.output.log) }}/gzip"
    nodes = {
        "first": {"type": "http", "config": first, "success_condition": OK, "retry_policy": TWICE},
        "second": {"type": "http", "config": {"url": url, "headers": {"X-Job": word}}},
    }
    edges = [{"source_node": "first", "target_node": "second"}]
    run(node, "workflow", {"nodes": nodes, "edges": edges})
    assert RECEIVED[word] == calls


def test_a_condition_reads_standard_output_on_a_worker(node, tmp_path):
    worker = WorkerProcess(tmp_path, "w1", node).start()
    try:
        line = f"echo >> {tmp_path}/runs; echo warning >&2; seq 50000"
        command = {"run": line, "labels": {"pool": "test"}, "mode": "host"}
        for text, status in (("25000", "success"), ("warning", "failed")):
            condition = f"response.status == 0 && response.body.contains('{text}')"
            assert run(node, "command", command, success_condition=condition)["status"] == status
    finally:
        worker.stop()
    assert (tmp_path / "runs").read_text() == "\n" * 3


def test_a_condition_follows_plugins_and_their_limit(node, service):
    module = constant_plugin('{"answer":{"body":"[1]"}}', "answer")
    add_plugin(node, "filter", module, jobs=["filtered-*"], on_error="fail", timeout="1s")
    small, large = ({"url": f"{service}/200/no/{size}/gzip"} for size in (5000, 5_000_000))
    ended = run(node, "http", small, "filtered", success_condition="response.json == [1]")
    assert (ended["status"], ended["response"]) == ("success", "[1]")
    ended = run(node, "http", large, "filtered", success_condition="response.json == [1]")
    assert "exceeds the limit of 4 MiB" in ended["error"]


def searching_plugin(hook, text, result):
    """Return a plugin that returns `result` if its input contains a text of eight bytes."""
    output, wanted = json.dumps(result), int.from_bytes(text.encode(), "little")
    search = f"""(loop $next
      (if (i64.eq (i64.load (i32.add (local.get $at) (local.get $size))) (i64.const {wanted}))
        (then (return (i64.const {2048 << 32 | len(output)}))))
      (br_if $next (local.tee $size (i32.sub (local.get $size) (i32.const 1)))))
      (i64.const 0)"""
    data = f"(data (i32.const 2048) {json.dumps(output)})"
    return plugin(search, hook=hook, memory="80", more=data)


def test_a_plugin_sees_the_end_of_a_long_response(node, service):
    module = searching_plugin("answer", ": false}", {"answer": {"error": "not ok"}})
    add_plugin(node, "ok", module, jobs=["checked-*"], on_error="fail", timeout="1s")
    for size in (5000, 70_000, 2_000_000):
        ended = run(node, "http", {"url": f"{service}/200/no/{size}/identity"}, "checked")
        assert "not ok" in ended["error"]


def test_a_plugin_with_little_memory_gets_a_prefix_and_is_not_paused(node, service):
    module = constant_plugin('{"answer":{"body":"masked","error":"bad"}}', "answer")
    add_plugin(node, "small", module, jobs=["small-*"], timeout="1s")
    for size in (5_000_000, *[900_000] * 6, 0):
        ended = run(node, "http", {"url": f"{service}/200/ok/{size}/gzip"}, "small")
        assert (ended["error"][:3], ended["response"]) == ("bad", "masked")


def test_a_prefix_is_no_failure_of_the_plugin(node, service):
    module = searching_plugin("answer", 'ed":true', {"answer": {"body": "truncated"}})
    add_plugin(node, "cut", module, jobs=["cut-*"], on_error="fail", timeout="1s")
    for size in ((4 << 20) - 50, 5_000_000):
        ended = run(node, "http", {"url": f"{service}/200/ok/{size}/gzip"}, "cut")
        assert (ended["status"], ended["response"]) == ("success", "truncated")


def copying_plugin(before, after):
    """Return a plugin whose output is the request's body between two texts."""
    body_key, end = (int.from_bytes(text.encode(), "little") for text in ('"body":"', after))
    start = 60_000 + len(before)
    code = f"""(local.set $size (i32.add (local.get $at) (local.get $size)))
      (loop $next
        (local.set $at (i32.add (local.get $at) (i32.const 1)))
        (br_if $next (i64.ne (i64.load (local.get $at)) (i64.const {body_key}))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (local.set $size (i32.sub (i32.sub (local.get $size) (local.get $at)) (i32.const 3)))
      (memory.copy (i32.const {start}) (local.get $at) (local.get $size))
      (i64.store offset={start} (local.get $size) (i64.const {end}))
      (i64.add (i64.const {60_000 << 32 | len(before + after)})
        (i64.extend_i32_u (local.get $size)))"""
    data = f"(data (i32.const 60000) {json.dumps(before)})"
    return plugin(code, hook="request", memory="4", more=data)


@pytest.mark.parametrize("mode", ["structured", "binary"])
def test_plugins_edit_the_data_of_a_cloudevent_and_sign_what_is_sent(node, service, mode):
    modules = {
        "edit": copying_plugin('{"request":{"body":"edited ', '"}}'),
        "sign": copying_plugin('{"request":{"headers":{"X-Signed":"', '"}}}'),
    }
    for name, module in modules.items():
        add_plugin(
            node, f"{name}-{mode}", module, jobs=[f"{mode}-*"], on_error="fail", timeout="1s"
        )
    webhook = {"url": f"{service}/200/ok/0/identity", "method": "POST", "body": "text"}
    job = run(node, "http", webhook | {"cloudevent": {"mode": mode}}, mode)["job_name"]
    body = BODIES[job].decode()
    assert (json.loads(body)["data"] if mode == "structured" else body) == "edited text"
    assert SIGNATURES[job] == body
