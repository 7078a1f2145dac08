"""End-to-end tests of `chronosctl` against a test node served by uvicorn on loopback."""

from __future__ import annotations

import json
import shlex
import socket
import socketserver
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import duckdb
import pytest
import yaml
from typer.testing import CliRunner, Result

from app.cli.main import app
from app.config.load import load_config
from app.features.logs import attempt_log
from app.node.health import alarm_fields
from app.sdk.chronos_client.client import Client
from engine.core.alarms import Alarm, AlarmCode
from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import LogId
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import AttemptReport, LogSummary
from engine.state.messages.executions import RecordExecutions
from tests.kit.api_node import ApiNode
from tests.kit.cluster import wait_for
from tests.kit.fixtures.cli import Run, server

DATA = Path(__file__).parents[2] / "data"
TWO = """
name: nightly
schedule: "25 2 * * *"
timezone: Europe/Berlin
webhook: {url: "http://127.0.0.1:9/run", method: POST}
enabled: true
---
name: beat
namespace: ops
schedule: "@every 90s"
webhook: {url: "http://127.0.0.1:9/beat"}
"""


def json_output(result: Result) -> Any:
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)


def write_jobs_file(tmp_path: Path, text: str) -> str:
    path = tmp_path / "jobs.yaml"
    path.write_text(text, encoding="utf-8")
    return str(path)


def test_create_reads_several_jobs_from_one_file(run: Run, tmp_path: Path) -> None:
    result = run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    assert result.exit_code == 0, result.output
    assert "default/nightly created" in result.stdout
    jobs = json_output(run("job", "list", "-o", "json"))
    assert [job["name"] for job in jobs] == ["beat", "nightly"]
    assert "nightly" in run("job", "list", "--enabled").stdout
    assert run("job", "create", "-f", "-", stdin=TWO).exit_code == 1


@pytest.mark.parametrize("command", [("apply",), ("job", "apply"), ("job", "create")])
@pytest.mark.parametrize("others", ["", TWO + "---\n"])
def test_each_validation_error_is_printed_once(
    run: Run, tmp_path: Path, command: tuple[str, ...], others: str
) -> None:
    job = "name: bad\nschedule: '@daily'\nwebhook: {url: 'http://127.0.0.1:9/'}\n"
    path = write_jobs_file(tmp_path, f"{others}{job}timeout: soonish\ntimezone: Mars/Base\n")
    result = run(*command, "-f", path)
    assert result.exit_code == 1
    assert [result.stderr.count(value) for value in ("soonish", "Mars/Base")] == [1, 1]


def test_a_hint_is_printed_without_repeating_the_error(run: Run) -> None:
    message, hint = run("job", "get", "default/absent").stderr.splitlines()[:2]
    assert "there is no job" in message
    assert "absent" not in hint


def test_apply_creates_updates_and_skips_unchanged_jobs(run: Run, tmp_path: Path) -> None:
    first = run("job", "apply", "-f", write_jobs_file(tmp_path, TWO))
    assert first.stdout.split() == ["default/nightly", "created", "ops/beat", "created"]
    second = run("job", "apply", "-f", write_jobs_file(tmp_path, f"kind: job\n{TWO}"))
    assert second.stdout.split() == ["default/nightly", "unchanged", "ops/beat", "unchanged"]
    assert run("job", "diff", "-f", write_jobs_file(tmp_path, TWO)).exit_code == 0
    changed = TWO.replace("@every 90s", "@every 30s")
    difference = run("job", "diff", "-f", write_jobs_file(tmp_path, changed))
    assert difference.exit_code == 1
    assert "+schedule: '@every 30s'" in difference.stdout
    dry = run("job", "apply", "--dry-run", "-f", write_jobs_file(tmp_path, changed))
    assert "ops/beat would be updated" in dry.stdout
    third = run("job", "apply", "-f", write_jobs_file(tmp_path, changed))
    assert third.stdout.split() == ["default/nightly", "unchanged", "ops/beat", "updated"]
    assert len(json_output(run("job", "history", "ops/beat", "-o", "json"))) == 2
    assert "version 3" in run("job", "rollback", "ops/beat", "1").stdout


def test_job_set_changes_only_the_given_fields(run: Run, tmp_path: Path) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    tried = run("job", "set", "ops/beat", "timeout=2m", "tags.team=data", "--dry-run")
    assert "+timeout: 2m" in tried.stdout
    assert "+  team: data" in tried.stdout
    assert len(json_output(run("job", "history", "ops/beat", "-o", "json"))) == 1
    assert run("job", "set", "ops/beat", "timeout=2m", "enabled=true").exit_code == 0
    job = json_output(run("job", "get", "ops/beat", "-o", "json"))
    assert (job["timeout"], job["enabled"], job["schedule"]) == ("2m", True, "@every 90s")
    assert "unchanged" in run("job", "set", "ops/beat", "timeout=2m").stdout
    commented = run("job", "set", "ops/beat", "timeout=2m", "--comment", "a note")
    assert "no visible field changed; the comment was saved" in commented.stdout
    refused = run("job", "set", "ops/beat", "timeuot=2m")
    assert (refused.exit_code, "timeuot" in refused.stderr) == (1, True)


def test_output_of_get_can_be_applied(run: Run, tmp_path: Path) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    text = run("job", "get", "default/nightly").stdout
    assert yaml.safe_load(text)["name"] == "nightly"
    result = run("job", "apply", "-f", "-", stdin=text)
    assert result.stdout.split() == ["default/nightly", "unchanged"], result.output


def test_confirmed_read_goes_through_the_leader(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    before = served_api_node.store.index
    assert len(json_output(run("--linearizable", "job", "list", "-o", "json"))) == 2
    assert served_api_node.store.index == before + 1
    served_api_node.store.is_ready = False
    assert run("job", "list").exit_code == 0
    alone = run("--linearizable", "job", "list")
    assert alone.exit_code == 1
    assert "NO_LEADER" in alone.output


@pytest.mark.main_path
def test_job_is_enabled_disabled_triggered_and_deleted(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    assert "enabled" in run("job", "enable", "ops/beat").stdout
    assert "disabled" in run("job", "disable", "ops/beat").stdout
    assert run("job", "next", "ops/beat", "--count", "3").stdout.count("\n20") == 3
    execution = json_output(run("job", "run", "ops/beat", "-o", "json"))
    served_api_node.begin(execution["id"])
    served_api_node.finish(execution["id"], AttemptOutcome.SUCCESS)
    listed = json_output(run("run", "list", "--job", "ops/beat", "-o", "json"))
    assert [row["id"] for row in listed] in ([execution["id"]], [])
    details = run("run", "get", execution["id"])
    assert "attempt 1: success" in details.stdout
    assert "runs again" in run("run", "rerun", execution["id"]).stdout
    (waiting,) = served_api_node.store.view.open_executions()
    assert "cancelled" in run("run", "cancel", waiting.id).stdout
    unfinished = run("job", "run", "ops/beat", "--wait", "10ms")
    assert unfinished.exit_code == 1
    assert "deleted" in run("job", "delete", "ops/beat").stdout
    assert run("job", "get", "ops/beat").exit_code == 1


@pytest.mark.slow
def test_sql_output_format_follows_the_file_extension(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    for name, read in (("a.parquet", "read_parquet"), ("a.csv", "read_csv")):
        file = tmp_path / name
        args = ("sql", "SELECT $n AS answer", "--param", "n=42", "--file", str(file))
        assert run(*args).exit_code == 0
        assert duckdb.sql(f"SELECT answer FROM {read}('{file}')").fetchall() == [(42,)]
    two = "SELECT unnest([1, 2]) AS n"
    cut = run("sql", two, "--limit", "1", "--file", str(tmp_path / "cut.csv"))
    assert "more than 1 rows" in cut.stderr
    assert (tmp_path / "cut.csv").read_text().split() == ['"n"', "1"]
    refused = run("sql", "SELECT 1", "--file", str(tmp_path / "a.xls"))
    assert refused.exit_code != 0
    assert ".parquet" in refused.stderr


def test_batch_forecast_reports_missing_history(run: Run, tmp_path: Path) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    assert "not enough data" in run("insight", "batch", "--since", "2099-01-01T20:00:00Z").stdout
    assert "tag" in run("insight", "batch", "--tag", "team").stderr


def test_explain_sql_cluster_and_demo_commands_work(run: Run, served_api_node: ApiNode) -> None:
    assert "02:25" in run("job", "explain", "25 2 * * 1-5").stdout
    window = ("job", "explain", "@daily", "--window", "1h", "--window-start")
    assert run(*window, "fixed").exit_code == 0
    assert "window_start" in run(*window, "late").output
    assert json_output(run("sql", "SELECT 42 AS answer", "-o", "json")) == [{"answer": 42}]
    status = run("cluster", "status")
    assert "chronos-1" in status.stdout
    assert run("cluster", "transfer").exit_code == 0
    assert "created in namespace demo" in run("demo", "load").stdout
    assert "jobs deleted" in run("demo", "clear").stdout


def test_cluster_status_shows_alarms(
    run: Run, served_api_node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    alarms = alarm_fields([Alarm(AlarmCode.DISK_SLOW, "the disk of chronos-1 is slow")]) | {
        "planning_faults": [{"job_id": "job_1", "error": "ZeroDivisionError: a fault of ours"}],
        "clock_steps": [{"at": "2026-11-27T15:00:00Z", "seconds": 90.0}],
        "dispatch": {
            "in_flight": 10,
            "in_flight_max": 10,
            "queued": 3,
            "unrecorded": 0,
            "longest_wait_s": 4.5,
        },
    }
    ahead = {"node_id": "chronos-2", "clock_offset_us": 90_000_000, "clock_agrees": False}
    tasks = ["backup-writer", "budgets", "history-export", "notifier", "subscription-delivery"]
    ahead["failing_tasks"] = [{"name": name} for name in tasks]
    status = served_api_node.status() | alarms
    status["nodes"] = [*status["nodes"], ahead | {"version": "0.1.0"}]
    monkeypatch.setattr(served_api_node, "status", lambda *_: status)
    output = run("cluster", "status").stdout
    assert "the disk of chronos-1 is slow" in output
    assert "job cannot be scheduled (other jobs are unaffected): job_1: ZeroDivisionError" in output
    assert "the clock jumped by +90 s while this node was leader, at 2026-11-2" in output
    assert "+90.000 s  0.1.0" in output
    assert f"failing: {', '.join(tasks)}" in output
    assert "10 of 10 slots in use, 3 queued, longest wait 4.5 s" in output
    assert "chronosctl docs 'operations/troubleshooting#jobs-and-workers'" in output
    assert "chronosctl docs 'operations/recovery#disk-failures'" in output
    topics = json_output(run("cluster", "status", "-o", "json"))["alarm_manual"]
    assert list(topics) == alarms["alarms"]


def test_an_error_names_a_section_that_can_be_read_without_a_node(run: Run) -> None:
    result = run("job", "explain", "61 * * * *")
    assert (result.exit_code, result.stdout) == (1, "")
    command = shlex.split(result.stderr.partition("for help, run: chronosctl")[2])
    section = run("--url", "http://127.0.0.1:9", *command).stdout
    assert section.startswith("### A schedule is invalid\n")
    assert "\n#" not in section


def test_cluster_join_leads_to_a_token(run: Run) -> None:
    result = run("cluster", "join", "10.0.0.9:7000")
    assert result.exit_code == 1
    assert "chronosctl cluster token create" in result.output


def test_a_crontab_is_reported_and_imported_line_by_line(run: Run) -> None:
    args = (
        *("import", "crontab", str(DATA / "crontab-debian"), "--system"),
        *("--url-template", "http://127.0.0.1:9/run?cmd={command}"),
    )
    dry = run(*args, "--dry-run")
    assert dry.exit_code == 0
    assert "@reboot" in dry.stdout
    assert "nothing was created" in dry.output
    assert json_output(run("job", "list", "-o", "json")) == []
    assert run(*args).exit_code == 0
    jobs = json_output(run("job", "list", "-o", "json"))
    assert len(jobs) == 18
    assert not any(job["enabled"] for job in jobs)
    repeated = run(*args, "-o", "json")
    lines = json.loads(repeated.stdout)
    assert {line["outcome"] for line in lines} == {"noted", "known"}
    assert len(json_output(run("job", "list", "-o", "json"))) == 18


def test_crontab_directory_is_imported_as_command_jobs(run: Run, tmp_path: Path) -> None:
    lines = {
        "one": "*/5 * * * * root /srv/a.sh\n",
        "two": "*/5 * * * * root /srv/a.sh\n0 1 * * * root /srv/b.sh\n",
        ".placeholder": "left by a package",
        "old.dpkg-dist": "0 1 * * * root /srv/old.sh\n",
    }
    folder = tmp_path / "tabs"
    folder.mkdir()
    for name, text in lines.items():
        (folder / name).write_text(text)
    args = ("import", "crontab", str(folder), "--host", "db1", "--timezone", "UTC")
    report = json_output(run(*args, "-o", "json"))
    names = [Path(line["file"]).name for line in report]
    assert names == [".placeholder", "old.dpkg-dist", "one", "two", "two"]
    assert [line["outcome"] for line in report] == ["skipped"] * 2 + ["imported"] * 3
    jobs = json_output(run("job", "list", "-o", "json"))
    assert [job["name"] for job in jobs] == ["a.sh-1", "a.sh-1-two", "b.sh-2"]
    command = jobs[0]["dispatch"]["command"]
    assert (command["run"], command["labels"], command["user"]) == (
        "/srv/a.sh",
        {"host": "db1"},
        "root",
    )
    assert (jobs[0]["timeout"], jobs[0]["concurrency"]) == ("24h", "allow")
    repeated = run(*args)
    assert "3 known" in repeated.output
    assert f"{folder}/two:" in repeated.stdout
    local = run("import", "crontab", "-", "--here", "--dry-run", stdin="0 1 * * * date\n")
    assert "use the time zone of this machine" in local.output
    assert run("import", "crontab", "-", "--here", "--host", "a", stdin="").exit_code == 2
    assert run("import", "crontab", "-", "--user", "a", "--direct", stdin="").exit_code == 2


def test_systemd_timers_are_imported_and_exported_as_a_crontab(run: Run, tmp_path: Path) -> None:
    (tmp_path / "a.timer").write_text("[Timer]\nOnCalendar=Mon..Fri 6:00\n")
    (tmp_path / "b.timer").write_text("[Timer]\nOnBootSec=5min\n")
    args = ("import", "systemd", str(tmp_path))
    dry = run(*args, "--dry-run")
    assert dry.exit_code == 1
    assert "equal    a.timer  Mon..Fri 6:00  -> default/a" in dry.stdout
    assert "refused  b.timer" in dry.stdout
    assert "specify where its commands run" in dry.output
    assert run(*args).exit_code == 1
    assert "1 equal, 1 refused" in run(*args, "--host", "db1").output
    assert "1 known" in run(*args, "--host", "db1").output
    assert run("job", "set", "a", "dispatch.command.user=root").exit_code == 0
    crontab = run("job", "export", "crontab").stdout
    assert "0 6 * * 1-5 root systemctl start --wait a.service" in crontab
    assert run("job", "export", "quartz").exit_code == 1


def test_a_command_shows_its_output_and_exit_status(
    run: Run, served_api_node: ApiNode, tmp_path: Path, monkeypatch
) -> None:
    job = """
name: dump
schedule: "@daily"
dispatch: {type: command, command: {run: pg_dumpall}}
retry_policy: {max_attempts: 1}
"""
    assert run("job", "create", "-f", write_jobs_file(tmp_path, job)).exit_code == 0
    assert "default/dump has not run yet" in run("run", "logs", "dump").stderr
    execution = json_output(run("job", "run", "default/dump", "-o", "json"))["id"]
    served_api_node.begin(execution)
    assert "no output yet" in run("run", "logs", "default/dump").stderr
    store, log = served_api_node.context.dispatch.logs, LogId(execution, 1)
    store.append(log, encode_text(b"dumping\n", 1, Stream.STDOUT) + END)
    assert run("run", "logs", execution).stdout == "dumping\n"
    assert run("run", "logs", "dump").stdout == "dumping\n"
    ended = AttemptResult(
        execution_id=execution,
        attempt=1,
        outcome=AttemptOutcome.FAILED,
        started_us=served_api_node.clock.now_us(),
        finished_us=served_api_node.clock.now_us(),
        status_code=3,
        response="no space left\n",
        trace='[["response",10,{"exit_status":3}]]',
        report=AttemptReport(log=LogSummary(size_bytes=8)),
    )
    served_api_node.store.apply(RecordExecutions(results=(ended,)))
    followed = run("run", "logs", execution, "--follow")
    assert (followed.stdout, followed.exit_code) == ("dumping\n", 1)
    assert served_api_node.history.wait_for(served_api_node.store.index, 60)
    output = run("run", "get", execution).stdout
    assert "failed (exit status 3)" in output
    assert "output:\nno space left\n" in output
    logs = run("run", "logs", execution, "-f")
    assert (logs.stdout, logs.exit_code) == ("dumping\n", 1)
    assert run("run", "logs", "dump", "--grep", "mp", "--tail", "5").stdout == "1:dumping\n"
    assert (
        "line 1: dumping"
        in run("run", "logs", "dump", "--grep", "mp", "--since", "2000-01-01").stdout
    )
    store.delete(log)
    monkeypatch.setattr(attempt_log, "COPYING_US", -(1 << 60))
    logs = run("run", "logs", "dump")
    assert (logs.stdout, logs.exit_code) == ("no space left\n", 0)
    assert f"{execution} failed" in logs.stderr


def test_a_dry_run_of_a_crontab_needs_no_key(tmp_path: Path) -> None:
    flags = {
        "cluster": {"data_dir": str(tmp_path)},
        "auth": {"type": "api_key", "keys": [{"name": "bob", "key": "k" * 32}]},
    }
    args = ("import", "crontab", "-", "--direct")
    line = "30 2 * * * curl -fsS https://example.org/run\n"
    with server(tmp_path / "node", load_config(None, flags)) as served:
        dry = CliRunner().invoke(app, ["--url", served.url, *args, "--dry-run"], input=line)
        wet = CliRunner().invoke(app, ["--url", served.url, *args], input=line)
    assert dry.exit_code == 0, dry.output
    assert "not looked up" in dry.output
    assert "1 imported (dry run" in dry.output
    assert wet.exit_code == 1
    assert "UNAUTHENTICATED" in wet.output


BAD_FILES = [
    ("schedule: * * * * *", "not YAML"),
    ("name: a\nschedule: @daily", "not YAML"),
    ("name: a\nname: b", "twice"),
    ("", "no job"),
    ("- 1\n- 2", "where a job should be"),
    ("just text", "where a job should be"),
    ("\tname: a", "not YAML"),
    ("a: &a [*a]", ""),
    (TWO + "---\n" + TWO, "twice"),
]


@pytest.mark.parametrize(("text", "word"), BAD_FILES, ids=lambda value: value[:20])
def test_bad_file_is_reported_and_nothing_is_written(
    run: Run, tmp_path: Path, text: str, word: str
) -> None:
    result = run("job", "apply", "-f", write_jobs_file(tmp_path, text))
    assert result.exit_code in (1, 2)
    assert word in result.output
    assert json_output(run("job", "list", "-o", "json")) == []


@pytest.mark.parametrize(
    ("given", "code", "word"),
    [
        (("job", "get", "default/none"), 1, "NOT_FOUND"),
        (("job", "explain", "61 * * * *"), 1, "minute"),
        (("job", "list", "--limit", "many"), 2, "--limit"),
        (("job", "create"), 2, "--file"),
        (("job", "create", "-f", "/nothing.yaml"), 2, "/nothing.yaml"),
        (("run", "list", "--status", "done"), 1, "status"),
        (("run", "list", "--limit", "-1"), 2, "--limit"),
        (("import", "crontab", "/nothing", "--url-template", "http://h/{line}"), 2, "/nothing"),
        (("import", "crontab", "/etc/hostname", "--url-template", "h"), 2, "url-template"),
        (("job", "dance"), 2, "dance"),
        (("job", "list", "-o", "xml"), 2, "xml"),
    ],
)
def test_mistakes_give_an_exit_code_and_a_message(
    run: Run, given: tuple[str, ...], code: int, word: str
) -> None:
    result = run(*given)
    assert result.exit_code == code, result.output
    assert word in result.output


def test_unreachable_server_gives_exit_code_3() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    for url in (f"http://127.0.0.1:{port}", "nonsense", "http://"):
        result = CliRunner().invoke(app, ["--url", url, "job", "list"])
        assert result.exit_code == 3, (url, result.output)


def test_a_connection_closed_without_a_response_suggests_https() -> None:
    class CloseLikeTlsServer(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            self.request.recv(65536)

    with socketserver.TCPServer(("127.0.0.1", 0), CloseLikeTlsServer) as listener:
        threading.Thread(target=listener.serve_forever, args=(0.01,), daemon=True).start()
        url = f"http://127.0.0.1:{listener.server_address[1]}"
        result = CliRunner().invoke(app, ["--url", url, "job", "list"])
        listener.shutdown()
    assert result.exit_code == 3
    assert "must start with https://" in result.stderr


def test_events_are_listed_oldest_first_and_followed_until_interrupted(
    run: Run, served_api_node: ApiNode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    wait_for(lambda: served_api_node.live.newest.entry == served_api_node.store.index)
    listed = json_output(run("event", "tail", "--kind", "job_created", "-o", "json"))
    assert [event["job_name"] for event in listed] == ["nightly", "beat"]
    assert "ops/beat" in run("event", "tail", "-n", "ops").stdout
    assert run("event", "tail", "--kind", "nothing").exit_code == 1

    def interrupted(*_: object, **__: object) -> Iterator[dict[str, Any]]:
        yield {"kind": "gap", "text": "some are gone"}
        raise KeyboardInterrupt

    monkeypatch.setattr(Client, "follow_events", interrupted)
    followed = run("event", "tail", "--follow", "--kind", "job_created")
    assert followed.exit_code == 0
    assert [line[24:].split()[0] for line in followed.stdout.splitlines()] == [
        "job_created",
        "job_created",
        "gap",
    ]


def test_timeline_and_calendar_are_printed_as_rows(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    run("job", "run", "ops/beat")
    identity = served_api_node.store.view.open_executions()[0].id
    served_api_node.begin(identity)
    assert "ops/beat  1     0       1     0" in run("run", "timeline").stdout
    run("run", "cancel", identity)
    assert served_api_node.history.wait_for(served_api_node.store.index, 120)
    (day,) = json_output(run("run", "heatmap", "-o", "json"))["days"]
    assert day["date"] in run("run", "heatmap", "--job", "ops/beat").stdout
    assert run("run", "heatmap", "--zone", "Mars").exit_code == 1
    assert run("run", "timeline", "--by", "colour").exit_code == 1


def test_why_accepts_informal_times(run: Run, tmp_path: Path) -> None:
    assert run("job", "create", "-f", write_jobs_file(tmp_path, TWO)).exit_code == 0
    for time_text in (
        "00:00",
        "yesterday 02:00",
        "2026-12-18 02:00",
        "2 h ago",
        "yesterday at noon",
    ):
        explanation = json_output(run("job", "why", "default/nightly", time_text, "-o", "json"))
        assert explanation["verdict"] == "not_created"
    refused = run("job", "why", "default/nightly", "after lunch")
    assert refused.exit_code == 2
    assert "yesterday 02:00" in " ".join(refused.output.replace("\u2502", " ").split())


def test_job_groups_lists_tags_and_namespaces(run: Run, tmp_path: Path) -> None:
    tagged = TWO.replace("enabled: true", "tags: {team: data}")
    assert run("job", "create", "-f", write_jobs_file(tmp_path, tagged)).exit_code == 0
    groups = json_output(run("job", "groups", "-o", "json"))
    assert groups["tags"] == [{"name": "team:data", "jobs": 1}]
    assert [group["name"] for group in groups["namespaces"]] == ["default", "ops"]


def test_bulk_change_is_applied_and_undone(run: Run, tmp_path: Path) -> None:
    assert run("job", "create", "-f", write_jobs_file(tmp_path, TWO)).exit_code == 0
    change = ("job", "bulk", "change", "-q", "nightly", "--set", "timezone=Asia/Tokyo")
    assert "would change: 1 jobs" in run(*change, "--dry-run").stdout
    done = json_output(run(*change, "--set", "tags.tier=1", "-o", "json"))
    job = json_output(run("job", "get", "default/nightly", "-o", "json"))
    assert (job["timezone"], job["tags"]) == ("Asia/Tokyo", {"tier": "1"})
    undo = ("job", "bulk", "undo", done["undo"]["batch"])
    assert "would be reverted: 1 jobs" in run(*undo, "--dry-run").stdout
    assert json_output(run("job", "get", "default/nightly", "-o", "json")) == job
    assert run(*undo).exit_code == 0
    assert json_output(run("job", "get", "default/nightly", "-o", "json"))["tags"] == {}
    assert run("job", "bulk", "do", "delete").exit_code == 2
    for pair in (("tags=null", "tags.a=b"), ("tags.a=b", "tags=null"), ("timezone",)):
        refused = run(*change[:5], *(arg for assignment in pair for arg in ("--set", assignment)))
        assert (refused.exit_code, "--set" in refused.stderr) == (2, True)


def test_canary_is_started_compared_and_rolled_back(run: Run, tmp_path: Path) -> None:
    run("job", "create", "-f", write_jobs_file(tmp_path, TWO))
    new = write_jobs_file(tmp_path, "timeout: 9s")
    begun = run("job", "canary", "start", "default/nightly", "-f", new, "--steps", "20,50")
    assert "version 2 takes 20 % of the runs" in begun.stdout, begun.output
    assert "both versions must have runs" in run("job", "canary", "get", "default/nightly").stdout
    assert run("job", "set", "default/nightly", "timeout=8s").exit_code == 1
    taken_back = run("job", "canary", "rollback", "default/nightly", "--reason", "too short")
    assert "rolled back, as version 3" in taken_back.stdout
    assert json_output(run("job", "get", "default/nightly", "-o", "json"))["timeout"] == "5m"
