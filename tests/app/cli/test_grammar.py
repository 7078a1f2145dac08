"""Tests that all commands read times and schedules alike, and print times and tables alike."""

import json
import os
import re
import time
from datetime import datetime, timedelta
from functools import cache

import pytest
import typer
from typer.main import get_command

from app.cli import serve, times
from app.cli.main import app
from app.cli.output import fields, rows
from app.cli.program_options import check_program_options
from engine.core.clock import DAY_US, SystemClock, to_datetime
from engine.core.errors import InvalidDocument
from engine.timing.schedule_words import read_schedule

TIME_SPELLINGS = (
    *("1d", "1h30m", "2 weeks", "2 h ago", "in 5 min", "now", "yesterday", "Monday", "06:00"),
    *("2027-01-04", "2027-01-04 13:00", "4 Jan 13:00", "2027-01-04 13:00:00 CET"),
    *("2027-01-04T13:00:00Z", "2027-01-04T13:00:00.25+01:00"),
)
SCHEDULE_SPELLINGS = {
    "0 3 * * *": "0 3 * * *",
    "every day at 4am": "0 4 * * *",
    "every two weeks on friday at 17:00": r"@every 2w from \S+ 17:00",
    "every other day at 3am": r"@every 2d from \S+ 03:00",
}
SCHEDULE_USES = {
    "job add --schedule": ("job", "add", "{name}", "--url", "http://127.0.0.1:9/", "-s"),
    "job heartbeat --schedule": ("job", "heartbeat", "{name}", "--schedule"),
    "job exec --create": ("job", "exec", "default/{name}", "true", "--create"),
    "job explain schedule": ("job", "explain", "-o", "json"),
    "insight recommend try --schedule": ("insight", "recommend", "try", "moved", "--schedule"),
}
SUGGESTS_TIME = re.compile(
    r"^(since|until|at|by|from|to|when|date|before|after|begins|expires|deadline|schedule|cron) "
    r"|^\S*-(at|by|time|date) |\| When |RFC 3339|YYYY|\d{4}-\d\d-\d\d"
    r"|\b(this|a|The) (time|date)\b(?! zone| limit)|cron expression|\b(this|The) schedule[ .,]"
)
NOT_TIMES = {
    *("event tail --after", "job canary start --after", "job explain --window-start"),
    *("run debug --to", "run files --to", "try --to", "run timeline --by", "cluster transfer --to"),
    "job folder --to",
    *("access owner transfer --from", "access owner transfer --to"),
    *("config repository promote --from", "insight recommend plan --hours"),
}
"""These take an ID, a duration, a choice, a folder, an owner, a branch or a range of hours."""


@cache
def parameters():
    """Every parameter that takes a value, of each visible command of both programs."""

    def below(group, prefix):
        for name in group.list_commands(None):
            command = group.get_command(None, name)
            if hasattr(command, "list_commands"):
                yield from below(command, f"{prefix}{name} ")
            else:
                for parameter in command.params:
                    if not getattr(parameter, "is_flag", False):
                        yield f"{prefix}{name} {parameter.opts[0]}", parameter

    return dict([*below(get_command(app), ""), *below(get_command(serve.app), "chronos ")])


def declared(*metavars):
    return {name: each for name, each in parameters().items() if each.metavar in metavars}


@pytest.fixture
def in_berlin(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("TZ", "Europe/Berlin")
        time.tzset()
        yield
    time.tzset()


def read(parameter, text):
    is_list = parameter.multiple
    value = parameter.process_value(
        typer.Context(get_command(serve.app)), [text] if is_list else text
    )
    return value[0] if is_list else value


def test_every_parameter_that_looks_like_a_time_or_a_schedule_is_declared_as_one():
    undeclared = [
        name
        for name, parameter in parameters().items()
        if SUGGESTS_TIME.search(f"{parameter.opts[0].lstrip('-')} | {parameter.help}")
        and parameter.metavar not in ("TIME", "DATE", "SCHEDULE", "STEP")
        and name not in NOT_TIMES
    ]
    assert undeclared == []


def test_every_time_parameter_accepts_the_same_spellings(in_berlin):
    assert len(declared("TIME", "DATE")) > 40
    for name, parameter in declared("TIME", "DATE").items():
        assert all(read(parameter, text) for text in TIME_SPELLINGS), name
        with pytest.raises(typer.BadParameter, match="is not a time"):
            read(parameter, "soon")


@pytest.mark.parametrize(
    ("name", "days"),
    [("run list --since", -1), ("job pause --until", 1), ("access key create --expires", 1)],
)
def test_a_bare_duration_points_where_its_option_does(name, days):
    moment = datetime.fromisoformat(read(parameters()[name], "1d"))
    assert abs(moment - to_datetime(SystemClock().now_us()) - timedelta(days)) < timedelta(
        minutes=5
    )


def test_every_schedule_parameter_accepts_the_same_spellings(run, monkeypatch):
    assert declared("SCHEDULE").keys() == SCHEDULE_USES.keys()
    sent = []
    monkeypatch.setattr(
        "app.sdk.chronos_client.calls.Jobs.start_trial",
        lambda _, job, trial: sent.append(trial) or trial,
    )
    run("job", "add", "moved", "-s", "@daily", "--url", "http://127.0.0.1:9/")
    for use, (name, arguments) in enumerate(SCHEDULE_USES.items()):
        for number, (text, expected) in enumerate(SCHEDULE_SPELLINGS.items()):
            job = f"job-{use}-{number}"
            result = run(*(word.format(name=job) for word in arguments), text)
            assert result.exit_code == 0, (name, result.output)
            if "{name}" in "".join(arguments):
                stored = json.loads(run("job", "get", job, "-o", "json").stdout)["schedule"]
            else:
                stored = (sent.pop() if sent else json.loads(result.stdout))["schedule"]
            assert re.fullmatch(expected.replace("*", r"\*"), stored), (name, stored)


def test_an_interval_in_words_keeps_its_days_in_documents_and_commands(run):
    words = "every two weeks on friday at 17:00"
    now_us = SystemClock().now_us()
    this_week, next_week = (
        read_schedule(words, "UTC", now_us + days * DAY_US).fields["schedule"] for days in (0, 7)
    )
    assert this_week != next_week
    for name, schedule in (("a", this_week), ("b", next_week), ("c", words)):
        document = {"name": name, "schedule": schedule, "url": "http://127.0.0.1:9/"}
        assert "created" in run("apply", "-f", "-", stdin=json.dumps(document)).stdout
        in_words = json.dumps(document | {"schedule": words})
        assert "unchanged" in run("apply", "-f", "-", stdin=in_words).stdout
        assert "unchanged" in run("job", "set", name, f"schedule={words}").stdout


def test_the_words_of_a_document_mean_the_same_whenever_it_is_applied():
    assert read_schedule("every other day at 3am").fields == {
        "schedule": "@every 2d from 2020-01-06 03:00"
    }
    assert read_schedule("daily at 9am until 2026-03-01").fields["ends_at"]
    for words in ("tomorrow at 3pm", "daily at 9am starting Monday", "daily at 9am for 2 weeks"):
        with pytest.raises(InvalidDocument, match="depends on today's date"):
            read_schedule(words)


@pytest.mark.parametrize(
    "moment", ["2027-01-04T12:56:48Z", "2027-10-31T00:30:00Z", "2027-10-31T01:30:00Z"]
)
def test_a_printed_time_is_valid_input(in_berlin, moment):
    printed = times.local_time(moment.replace("Z", ".157648Z"))
    assert re.fullmatch(r"\S+ \d\d:\d\d:\d\d CES?T", printed)
    assert rows([{"at": moment}], ["at"])[1] == printed == fields({"at": moment})[0][5:]
    assert times.as_rfc3339(printed) == read(parameters()["run outstanding --since"], printed)
    assert times.as_rfc3339(printed) == moment
    in_india = datetime.fromisoformat("2027-01-04T18:30:00+05:30")
    assert times.as_rfc3339(times.format_time(in_india, in_india.tzinfo)) == "2027-01-04T13:00:00Z"


def test_commands_and_schedules_are_printed_as_they_are(in_berlin):
    job = {"schedule": "@at 2027-01-04T12:00:00Z", "command": "load --at 2027-01-04T12:00:00Z"}
    assert rows([job], [*job])[1] == "  ".join(job.values())


@pytest.mark.parametrize("width", [60, 80, 120])
def test_a_table_fits_a_terminal_and_is_whole_in_a_pipe(monkeypatch, width):
    row = {"id": "exe_" + "0" * 20, "name": "a-rather-long-name-of-a-job", "status": "failed"}
    row |= {"at": "2027-01-04T12:00:00Z", "cause": "the disk is full, " * 10 + "again"}
    assert row["cause"] in rows([row], [*row])[1]
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setattr("shutil.get_terminal_size", lambda: os.terminal_size((width, 24)))
    table = rows([row], [*row])
    assert max(map(len, table)) <= width
    assert table[1].split()[:2] == [row["id"], row["name"]]
    assert table[1].endswith("…") if width == 120 else "CAUSE" in "".join(table[2:])
    wrapped = rows([row], ["id", "cause"], whole=["cause"])
    assert " ".join(wrapped[1:]).split()[1:] == row["cause"].split()


@pytest.mark.parametrize(
    ("line", "outcome"),
    [
        ("a -s @daily -- mysqldump --user root shop", "accepts"),
        ("a /srv/backup.sh full -s @daily", "accepts"),
        ("a -s @daily --url http://a/ --timeout 1h", "accepts"),
        ("a -s @daily cd~/srv;~make --timeout 1h", "accepts"),
        ("a -s @daily /srv/backup.sh --timeout 1h", "refuses"),
        ("a -s @daily pg_dump shop --host=db1", "refuses"),
        ("a -s @daily npm run build -- --fast", "refuses"),
        ("a -s @daily mysqldump --user root shop", "refuses"),
        ("a -s @daily tail -n100 /var/log/syslog", "refuses"),
        ("a -s @daily curl -s http://a/", "refuses"),
        ("a -s @daily df -h", "refuses"),
    ],
)
def test_the_options_of_a_program_are_never_taken_silently(capsys, line, outcome):
    command = get_command(app).get_command(None, "job").get_command(None, "add")
    try:
        check_program_options(command, [word.replace("~", " ") for word in line.split()])
    except typer.Exit:
        assert outcome == "refuses"
    else:
        assert (outcome, capsys.readouterr().err) == ("accepts", "")


def test_a_job_is_paused_and_resumed_by_name(run):
    assert run("job", "add", "a", "-s", "@daily", "df", "-h").exit_code == 2
    run("job", "add", "a", "-s", "@daily", "--", "tail", "-n", "100", "log")
    assert "tail -n 100 log" in run("job", "list").stdout
    run("job", "pause", "a", "--for", "2h", "--note", "new disk")
    run("job", "pause", "a", "--from", "7d")
    assert re.search(r"paused: +until .*: new disk", run("status", "a").stdout)
    run("job", "pause", "all")
    assert "paused with other jobs (all)" in run("job", "resume", "a").stderr
    assert (run("job", "resume", "a").exit_code, run("job", "resume", "all").exit_code) == (1, 0)
    (planned,) = json.loads(run("job", "pauses", "-o", "json").stdout)["pauses"]
    assert json.loads(run("job", "resume", planned["id"], "-o", "json").stdout) == planned
    assert "is not paused" in run("job", "resume", "a").stderr
    assert "try --tail 5" in run("logs", "a", "-n", "5").stderr


def test_status_and_logs_show_the_output_of_runs(run, served_api_node):
    run("job", "add", "a", "-s", "@yearly", "--url", "http://127.0.0.1:9/")
    for output in ("first", "\n".join(f"line {number}" for number in range(30))):
        identity = run("job", "run", "a").stdout.split()[0]
        served_api_node.begin(identity)
        served_api_node.finish(identity, response=output)
    assert served_api_node.history.wait_for(served_api_node.store.view.applied_index, 60)
    status = run("status", "a").stdout
    assert status.endswith("line 28\n  line 29\n")
    assert "line 19" not in status
    lines = run("logs", "a", "--since", "1d", "--tail", "1").stdout.splitlines()
    assert (lines[0][:4], lines[1::2]) == ("==> ", ["first", "line 29"])
    assert "did not run" in run("logs", "a", "--until", "1d").stderr


def test_apply_refuses_a_command_that_yaml_would_change(run):
    def apply(lines):
        return run("apply", "-f", "-", stdin=f"name: a\nschedule: daily\n{lines}\n")

    assert "would drop the !" in apply("command: ! test -e x").stderr
    assert "would join the lines" in apply("command:\n  cd /tmp\n  touch x").stderr
    assert run("job", "get", "a").exit_code == 1
    assert "YAML" not in apply("command: |\n  cd /tmp\n  touch x").stderr
    assert "command: {run: ..., user: ...}" in apply("command: ls\nuser: root").stderr
    assert "begins with [" in apply("command: [ -x /opt/x ] && /opt/x").stderr


def test_resuming_by_name_ends_only_a_single_active_pause(run):
    run("job", "add", "all", "-s", "@daily", "--url", "http://127.0.0.1:9/")
    run("job", "pause", "job:all", "--from", "7d")
    assert "planned" in run("job", "resume", "job:all").stderr
    run("job", "pause", "job:all", "--note", "DB is corrupt")
    mine = json.loads(run("job", "pause", "job:all", "-o", "json").stdout)["id"]
    several = run("job", "resume", "job:all")
    assert (several.exit_code, "DB is corrupt" in several.stderr) == (1, True)
    run("job", "resume", mine)
    assert "DB is corrupt" in run("job", "resume", "job:all").stdout
    assert "job pause default/all" in run("job", "pause", "all").stderr


def test_a_zone_in_words_never_overrides_a_given_one_silently(run, in_berlin):
    words, url = "daily at 9am Berlin time", "http://127.0.0.1:9/"
    added = run("job", "add", "a", "-s", words, "--timezone", "Asia/Tokyo", "--url", url)
    assert (added.exit_code, "Asia/Tokyo" in added.stderr) == (2, True)
    run("job", "add", "a", "-s", words, "--url", url)
    assert run("job", "set", "a", f"schedule={words}", "timezone=UTC").exit_code == 2
    assert run("job", "set", "a", "schedule=daily at 9am Tokyo time").exit_code == 0
    assert "Asia/Tokyo" in run("run", "outstanding", "a", "--since", "00:00").stderr
    assert "Asia/Tokyo" not in run("run", "outstanding", "a", "--since", "1d").stderr
    document = {"name": "b", "schedule": words, "url": url}
    for field, reason in (({"timezone": "UTC"}, "leave one"), ({"dialect": "quartz"}, "in words")):
        result = run("apply", "-f", "-", stdin=json.dumps(document | field))
        assert (result.exit_code, reason in result.output) == (1, True)
    assert "02:30:00 CE" in run("job", "explain", "every day at 2:30").stdout


def test_why_explains_the_run_of_a_day(run, in_berlin):
    schedule = ("-s", "30 12 * * *", "--timezone", "Europe/Berlin")
    run("job", "add", "a", *schedule, "--url", "http://127.0.0.1:9/")
    assert "12:30:00" in run("job", "why", "a", "tomorrow").stdout.splitlines()[0]


def test_a_narrow_table_keeps_the_columns_that_matter(monkeypatch):
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setattr("shutil.get_terminal_size", lambda: os.terminal_size((80, 24)))
    row = {"id": "exe_" + "0" * 20, "namespace": "default", "name": "n" * 40, "status": "failed"}
    row |= {"at": "2027-01-04T12:00:00Z", "node": "a", "cause": "磁盘已满" * 20}
    other = row | {"node": "b", "at": "2027-01-05T12:00:00Z"}
    table = rows([row, other], [*row], optional=["node"])
    assert table[0].split()[:3] == ["ID", "NAME", "AT"]
    assert table[0].endswith("CAUSE")
    assert max(len(line) + len(re.findall("[磁盘已满]", line)) for line in table) <= 80
    assert "NAMESPACE default" in " ".join(table)
