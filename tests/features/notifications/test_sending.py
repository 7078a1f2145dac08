"""Tests for notification content and for the external heartbeat."""

from __future__ import annotations

import asyncio
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer
from pathlib import Path

import pytest
from msgspec import structs

from app.features.notifications.external_heartbeat import ExternalHeartbeat
from app.features.notifications.sending import Sender, Undelivered
from app.node.keyring import Keyring
from engine.dispatch.egress import Route
from engine.model.incident import AffectedJob, NotificationReason
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.view import View
from tests.kit.cluster import wait_for
from tests.kit.incidents import incident
from tests.kit.jobs import Log, new_job


async def test_a_message_includes_the_cause_jobs_and_links(tmp_path: Path) -> None:
    keyring = Keyring(tmp_path / "keys")
    await keyring.ready()
    view = View(Log().with_jobs(new_job("a")).state, threading.Lock())
    sender = Sender(view, keyring, "http://c/", "http://api", lambda _: {"job_a": 60_000_000})
    record = incident(opened_us=90_000_000, jobs=("job_a",), jobs_total=1, execution_id="exe_1")
    note = sender.note(record, record.message("channel/default/ops", NotificationReason.OPENED, 0))
    cause, jobs, since, good, run, steps, rerun, acknowledge, link = note.text.splitlines()
    assert set(note.links) == {line.split()[-1] for line in (run, steps, rerun, acknowledge, link)}
    assert (cause, jobs, since) == ("HTTP 500", "Jobs: default/a", "Since 1970-01-01T00:01:30Z")
    assert good == "Last successful run: 1970-01-01T00:01:00Z"
    assert run == "The run: http://c/execution?id=exe_1"
    assert (steps.split()[-1], rerun.split()[-1]) == (
        "http://c/replay?id=exe_1",
        "http://c/again?id=exe_1",
    )
    assert acknowledge.startswith("Acknowledge: http://api/answer/")
    assert link == "http://c/notifications?incident=inc_1"


async def test_a_message_links_to_the_trace_of_a_failed_run(tmp_path: Path) -> None:
    keyring = Keyring(tmp_path / "keys")
    await keyring.ready()
    view = View(Log().with_jobs(new_job("a")).state, threading.Lock())
    sender = Sender(view, keyring, trace=lambda run: f"http://traces/{run}")
    record = incident(jobs=("job_a",), jobs_total=1, execution_id="exe_1")
    text = sender.note(
        record, record.message("channel/default/ops", NotificationReason.OPENED, 0)
    ).text
    assert "Its trace: http://traces/exe_1" in text.splitlines()


async def test_a_message_omits_job_names_of_other_namespaces(tmp_path: Path) -> None:
    keyring = Keyring(tmp_path / "keys")
    await keyring.ready()
    jobs = (new_job("a", namespace="red"), new_job("b", namespace="blue"))
    view = View(Log().with_jobs(*jobs).state, threading.Lock())
    sender = Sender(view, keyring, "http://c", output=lambda _: "output of blue")
    record = incident(jobs=("job_a", "job_b"), jobs_total=2, execution_id="exe_blue")
    assert (
        "blue"
        not in sender.note(
            record, record.message("channel/red/x", NotificationReason.OPENED, 0)
        ).text
    )
    job_lines = [
        sender.note(
            record, record.message(f"channel/{namespace}/x", NotificationReason.OPENED, 0)
        ).text.splitlines()[1]
        for namespace in ("default", "red")
    ]
    assert job_lines == ["Jobs: red/a, blue/b", "Jobs: red/a and 1 more"]


async def test_a_channel_address_echoed_in_an_error_is_redacted(tmp_path: Path) -> None:
    keyring = Keyring(tmp_path / "keys")
    await keyring.ready()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.send_response(404)
            self.end_headers()
            self.wfile.write(f"nobody is at {self.path}".encode())

        def log_message(self, *_: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.handle_request, daemon=True).start()
    address = f"http://127.0.0.1:{server.server_port}/services/canary"
    sealed = {"address": keyring.seal(address, "channel/default/ops.address")}
    ops = Draft(kind="channel", namespace="default", name="ops", body={}, sealed=sealed)
    log = Log()
    log.ok(ApplyResources(save=(ops,)))
    sender = Sender(View(log.state, threading.Lock()), keyring)
    record = incident()
    with pytest.raises(Undelivered) as refused:
        sender.send(record, record.message("channel/default/ops", NotificationReason.OPENED, 0))
    server.server_close()
    assert str(refused.value) == "HTTP 404: nobody is at ***"


async def test_the_external_heartbeat_is_sent_only_while_healthy() -> None:
    calls: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            calls.append(self.path)
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}"
    watchers = [
        ExternalHeartbeat(f"{url}/{well}", lambda well=well: well, Route())
        for well in (False, True)
    ]
    tasks = [asyncio.create_task(watcher.run()) for watcher in watchers]
    try:
        await asyncio.to_thread(wait_for, lambda: calls)
        await asyncio.sleep(0.1)  # allow time for an unexpected request to arrive
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        server.shutdown()
        server.server_close()
    assert calls == ["/True"]


async def sender_of(tmp_path, **options):
    keyring = Keyring(tmp_path / "keys")
    await keyring.ready()
    view = View(Log().with_jobs(new_job("a"), new_job("b")).state, threading.Lock())
    return Sender(view, keyring, node_url="http://node", **options)


async def test_an_update_has_the_cause_output_and_link_of_the_job_that_joined(tmp_path):
    outputs = {"exe_b": "".join(f"\x1b[31mline {number}\r\n" for number in range(100))}
    sender = await sender_of(tmp_path, output=outputs.get)
    affected = {
        "job_a": AffectedJob(fire_us=1, joined_us=1, recovered_us=2),
        "job_b": AffectedJob(fire_us=1, joined_us=1, cause="exit status 3", execution_id="exe_b"),
    }
    shared = incident(jobs=tuple(affected), jobs_total=2, affected=affected, opened_us=1_234_567)
    message = shared.message("channel/default/ops", NotificationReason.UPDATED, 5)
    note = sender.note(shared, structs.replace(message, jobs=("job_b",)))
    assert note.summary.splitlines() == [
        "exit status 3",
        "Newly affected: default/b",
        "Jobs: default/b, default/a",
        "Recovered: default/a",
        "Since 1970-01-01T00:00:01Z",
        "The run: http://node/api/v1/executions/exe_b",
        "http://node/api/v1/incidents/inc_1",
    ]
    assert note.output.split("\n") == ["…", *(f"line {number}" for number in range(80, 100))]
    assert note.text.endswith(note.output)
    assert note.document["output"] == note.output


async def test_a_message_is_sent_when_the_history_cannot_be_read(tmp_path):
    def broken(_):
        raise OSError("disk error")

    sender = await sender_of(tmp_path, output=broken, successes=broken)
    failed = incident(jobs=("job_a",), jobs_total=1, execution_id="exe_1")
    note = sender.note(failed, failed.message("channel/default/ops", NotificationReason.OPENED, 0))
    assert note.text.startswith("HTTP 500\nJobs: default/a")
