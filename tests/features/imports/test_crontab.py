"""How the lines of a crontab are read and converted."""

from __future__ import annotations

from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import parse_qs, urlsplit

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.features.imports.importers.crontab.http_commands import parse_http_command
from app.features.imports.importers.crontab.lines import split_percent
from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import ImportOptions, importers
from app.features.imports.importers.placement import JobPlacement
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job

DATA = Path(__file__).parents[2] / "data"
TEMPLATE = "http://127.0.0.1:9/run?cmd={command}&user={user}&line={line}&name={name}"
IMPORTED, NOTED, REFUSED = "imported", "noted", "refused"


class Row(NamedTuple):
    number: int
    text: str
    outcome: str
    reason: str
    document: Any = None
    notes: tuple[str, ...] = ()
    user: str = ""


def read(text: str | bytes, name: str = "-", **given: Any) -> list[Row]:
    """Return the entries and variables of a crontab, converted to calls of a URL by default."""
    general = {key: given.pop(key) for key in ("timezone", "encoding", "place") if key in given}
    template = {} if "place" in general else {"url_template": TEMPLATE}
    options = ImportOptions(crontab=CrontabOptions(**template | given), **general)
    file = ImportFile(name, text.encode() if isinstance(text, str) else text)
    rows = [
        Row(
            *(job.line.number, job.line.text, IMPORTED if job.document else REFUSED, job.reason),
            *(job.document, (*job.notes, *job.differs), job.line.user),
        )
        for job in importers.get("crontab").read([file], options)
    ]
    rows += [Row(note.line.number, note.line.text, NOTED, note.reason) for note in options.notes]
    return sorted(rows)


def outcomes(rows: list[Row]) -> dict[str, int]:
    counts = {IMPORTED: 0, REFUSED: 0, NOTED: 0}
    for row in rows:
        counts[row.outcome] += 1
    return counts


def command_of(row: Row) -> str:
    assert row.document is not None
    return parse_qs(urlsplit(row.document["webhook"]["url"]).query)["cmd"][0]


def test_every_line_of_debians_packages_is_accounted_for() -> None:
    data = (DATA / "crontab-debian").read_bytes()
    rows = read(data, kind="system")
    written = [
        number
        for number, line in enumerate(data.decode().splitlines(), 1)
        if line.strip() and not line.startswith("#")
    ]
    assert [row.number for row in rows] == written
    assert outcomes(rows) == {IMPORTED: 18, REFUSED: 0, NOTED: 4}
    (reboot,) = [row for row in rows if row.text.startswith("@reboot")]
    assert reboot.document["schedule"] == "@reboot"
    assert "when Chronos starts" in " ".join(reboot.notes)
    for row in rows:
        if row.document is not None:
            parse_job(row.document)


def test_a_command_reaches_the_url_byte_for_byte() -> None:
    data = (DATA / "crontab-debian").read_bytes()
    lines = data.decode().splitlines()
    for row in read(data, kind="system"):
        if row.document is None:
            continue
        written = lines[row.number - 1]
        command = command_of(row)
        assert written.replace(r"\%", "%").endswith(command)
        assert row.document["tags"]["user"] in written


def test_a_users_crontab_is_read_line_by_line() -> None:
    rows = read((DATA / "crontab-user").read_bytes())
    assert outcomes(rows) == {IMPORTED: 9, REFUSED: 9, NOTED: 4}
    refused = {row.text.split("  ")[0]: row for row in rows if row.outcome == REFUSED}
    for row in refused.values():
        assert row.reason
    reasons = " ".join(row.reason for row in refused.values())
    for fragment in ("standard input", "61", "never fires", "@fortnightly", "25"):
        assert fragment in reasons, fragment


def test_escaped_percent_is_unescaped_with_a_note() -> None:
    (row,) = read("30 8 * * 1 date '+\\%F'\n")
    assert command_of(row) == "date '+%F'"
    assert row.notes


def test_unescaped_percent_is_rejected_and_not_truncated() -> None:
    (row,) = read("0 8 * * 1 mail bob%Hello\n", kind="user")
    assert row.outcome == REFUSED
    assert "standard input" in row.reason
    assert split_percent("a%b%c") == ("a", "b\nc")


def test_zones_follow_cron_tz_and_not_tz() -> None:
    rows = read((DATA / "crontab-systemd-less").read_bytes(), timezone="Europe/Paris")
    zones = [row.document["timezone"] for row in rows if row.document is not None]
    assert zones == ["America/New_York"] * 2 + ["Asia/Tokyo"] + ["Europe/Paris"] * 2
    (row,) = [row for row in read("TZ=Asia/Tokyo\n0 9 * * * x\n") if row.document is not None]
    assert row.document is not None
    assert row.document["timezone"] == "UTC"


def test_nonportable_syntax_is_rejected_with_a_reason() -> None:
    rows = read((DATA / "crontab-systemd-less").read_bytes())
    refused = {row.number: row.reason for row in rows if row.outcome == REFUSED}
    assert sorted(refused) == [7, 10, 12, 13, 14, 15]
    assert "Mars/Olympus" in refused[7]
    assert "CRON_TZ" in refused[15]


@pytest.mark.parametrize(
    ("lines", "word"),
    [
        ("0 */5 * * * * /srv/six", "six fields"),
        ("0 30 2 * * MON-FRI /srv/six", "six fields"),
        ("1 0 * * * /bin/x\n2 0 * * * /bin/x\r", "carriage return"),
        ("CRON_TZ=Europe/Warsaw # office\n0 1 * * * x", "CRON_TZ above"),
        ("0 1 * * * K\udcf6ln", "is not UTF-8"),
        ("0 1 * * * Köln Zo\udceb", "is not UTF-8"),
        ("0\u00a01 * * * /bin/x", "a no-break space in its schedule or user fields"),
        ("0 1 * * *\u00a0/bin/x", "a no-break space"),
        ("\u200b0 1 * * * /bin/x", "a zero width space"),
        ("0 1 * * MON–FRI /bin/x", "an en dash"),
        ("0 1 ∗ * * /bin/x", "an asterisk operator"),
        ("\x1b[32m0 1 * * * /bin/x", "control character 0x1b"),
        (f"0 1 * * * {'x' * 200_000}", "which no cron implementation accepts"),
    ],
)
def test_line_that_cron_would_misread_is_rejected(lines: str, word: str) -> None:
    row = read(f"{lines}\n".encode("utf-8", "surrogateescape"))[-1]
    assert row.outcome == REFUSED
    assert word in row.reason


SYSTEM = "17 * * * * root cd / && run-parts /etc/cron.hourly\n0 1 * * * deploy /srv/run.sh\n"


def test_system_crontabs_that_earlier_releases_recognized_need_no_option() -> None:
    rows = read(SYSTEM)
    assert [(row.user, command_of(row)) for row in rows] == [
        ("root", "cd / && run-parts /etc/cron.hourly"),
        ("deploy", "/srv/run.sh"),
    ]
    assert read("# m h dom mon dow user command\n5 1 * * * x /bin/y\n")[0].user == "x"
    assert read(SYSTEM, kind="user")[0].user == ""


@pytest.mark.parametrize(
    ("name", "line", "user", "command"),
    [
        ("/etc/cron.d/munin", "munin cd /usr; run", "munin", "cd /usr; run"),
        ("copy/cron.d/mailer", "mail /usr/bin/flush", "mail", "/usr/bin/flush"),
        ("/etc/crontab", "news expire", "news", "expire"),
        ("/var/spool/cron/crontabs/john.doe", "backup /srv", "john.doe", "backup /srv"),
        ("/var/spool/cron/ann", "nginx stop", "ann", "nginx stop"),
        ("crontabs/nobody", "id -un", "nobody", "id -un"),
        ("nightly.tab", "php /srv/x.php", None, "php /srv/x.php"),
        ("nightly.tab", "mydump shop | gzip >x.gz", None, "mydump shop | gzip >x.gz"),
        ("nightly.tab", "nginx -s reload", None, "nginx -s reload"),
        ("nightly.tab", "backup /srv >/dev/null 2>&1", None, "backup /srv >/dev/null 2>&1"),
    ],
)
def test_the_path_determines_the_kind_and_owner(name, line, user, command) -> None:
    (options,) = commands(f"0 1 * * * {line}\n", name=name)
    assert (options.get("user"), options["run"]) == (user, command)


@pytest.mark.parametrize(
    "text",
    ["0 1 * * * munin cd /usr; run\n", "0 1 * * * root /srv/a\n0 2 * * * /srv/b\n"],
)
def test_an_ambiguous_file_is_refused_with_the_option_to_use(text: str) -> None:
    with pytest.raises(InvalidDocument, match="--system"):
        read(text, name="site.tab")
    assert read(text, kind="system")[0].user
    assert not read(text, kind="user")[0].user


def test_a_possible_user_in_a_users_crontab_is_noted() -> None:
    assert "use --system" in read("0 1 * * * deploy /srv/a\n0 2 * * * /srv/b\n")[0].notes[0]
    assert "use --system" in read("0 1 * * * deploy /srv/a\n")[0].notes[0]


def test_a_user_may_be_named_like_a_program_in_a_crontab_that_names_root() -> None:
    rows = read("0 1 * * * root /srv/a\n0 2 * * * git /srv/gc\n")
    assert [row.user for row in rows] == ["root", "git"]


def test_a_secret_reference_that_stays_text_is_noted() -> None:
    for text in ("0 1 * * * /srv/a ${secret:key}\n", "A=${secret:key}\n0 1 * * * /srv/a\n"):
        assert "as text" in read(text, **AS_COMMANDS)[-1].notes[0]


@pytest.mark.parametrize("setting", ["CRON_TZ=", 'CRON_TZ=""', "CRON_TZ=:Europe/Paris"])
def test_empty_cron_tz_uses_the_default_time_zone(setting: str) -> None:
    text = f"CRON_TZ=Asia/Tokyo\n{setting}\n0 1 * * * x\n"
    document = read(text, timezone="Europe/Paris")[-1].document
    assert document is not None
    assert document["timezone"] == "Europe/Paris"


def test_random_range_becomes_a_hashed_range() -> None:
    (row,) = read("15~45 ~ * * 1 x\n")
    assert row.document is not None
    assert row.document["schedule"] == "H(15-45) H * * 1"
    assert row.notes


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_encoding_and_line_endings_do_not_change_the_commands(encoding: str, end: str) -> None:
    data = f"0 2 * * * /srv/backup.sh{end}5 2 * * * /srv/other.sh{end}".encode(encoding)
    assert [command_of(row) for row in read(data)] == ["/srv/backup.sh", "/srv/other.sh"]


def test_double_backslash_becomes_one_as_in_debian() -> None:
    (row,) = read(r"0 2 * * * rm /tmp/\\*.log" + "\n")
    assert command_of(row) == r"rm /tmp/\*.log"
    assert split_percent(r"a\\%b") == ("a\\", "b")


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("wget -q -O - https://example.org/cron/S3CRETKEY", "example.org-1"),
        ("curl -u bob:S3CRET/x https://bob:S3CRET@example.org/", "example.org-1"),
        ("TOKEN=S3CRET/abc /srv/run.sh", "run.sh-1"),
        ("mysqldump -pS3CRET/abc shop", "mysqldump-1"),
    ],
)
def test_no_secret_becomes_a_name(command: str, name: str) -> None:
    (row,) = read(f"0 1 * * * {command}\n")
    assert row.document["name"] == name
    assert "S3CRET" not in row.document["description"] or "/cron/" in command


def test_curl_line_becomes_a_webhook() -> None:
    text = (
        "*/5 * * * * curl -fsS -m 10 -u bob:pw -d a=1 https://e.org/run?x=1 >> /var/log/x 2>&1\n"
        "0 1 * * * curl https://e.org/a | sh\n"
    )
    call, piped = read(text, url_template="", direct=True)
    assert call.document is not None
    assert call.document["webhook"] == {
        "url": "https://e.org/run?x=1",
        "method": "POST",
        "body": "a=1",
        "headers": {"Content-Type": "application/x-www-form-urlencoded"},
        "auth": {"type": "basic", "username": "bob", "password": "pw"},
    }
    assert call.document["timeout"] == "10s"
    assert piped.outcome == REFUSED
    assert "not a single curl or wget request" in piped.reason
    assert command_of(read(text, direct=True)[1]) == "curl https://e.org/a | sh"


@pytest.mark.parametrize(
    "command",
    [
        *("curl https://a/ ; rm x", "curl https://a/$(date)", "curl -d @f https://a", "php x.php"),
        *("wget -O /tmp/x https://a", "curl -k https://a", "curl https://a/?x=1&y=2", "curl 'a"),
        *("curl https://a https://b", "sleep 5 && curl https://a", "curl https://a/[1-9]"),
        *("curl https://a > /srv/b.json", "curl https://a >> /srv/b.csv 2>&1", "wget https://a"),
        *(
            "curl -o /srv/b https://a",
            "wget -N https://a",
            "wget -qc https://a",
            "curl -O https://a",
        ),
        *("curl -b jar.txt https://a", "curl -U proxy:secret https://a", "curl -nv https://a"),
        *("curl -H Accept: https://a", "curl -H 'X-A: 1' -H 'x-a: 2' https://a"),
    ],
)
def test_command_that_is_more_than_one_request_is_not_converted(command: str) -> None:
    assert parse_http_command(command) is None


@pytest.mark.parametrize(
    "command",
    [
        *("curl https://a/run2>/dev/null", "curl https://a/run2 >> /var/log/a 2>&1 || true"),
        *("curl https://a/run2 2>/srv/a.log >&2", "curl -o /dev/null https://a/run2"),
        *("wget -qO- https://a/run2", "wget -nv -O /dev/null -o /srv/a https://a/run2"),
        "wget -q --delete-after https://a/run2",
    ],
)
def test_request_whose_response_is_discarded_is_converted(command: str) -> None:
    call = parse_http_command(command)
    assert call is not None
    redirects = {"follow_redirects": True} if command.startswith("wget") else {}
    request = {"url": "https://a/run2", "method": "GET", "headers": {}, "body": ""}
    assert call.webhook() == request | redirects


@pytest.mark.parametrize(
    ("options", "headers"),
    [
        ("-H 'content-type: text/csv' -d a", {"content-type": "text/csv"}),
        ("-d a -H 'content-type: text/csv'", {"content-type": "text/csv"}),
        ("--json a", {"Content-Type": "application/json", "Accept": "application/json"}),
        ("-A me -b a=1 -H 'user-agent: you'", {"user-agent": "you", "Cookie": "a=1"}),
    ],
)
def test_explicit_header_overrides_an_implied_one(options: str, headers: dict[str, str]) -> None:
    call = parse_http_command(f"curl {options} https://a")
    assert call is not None
    assert call.headers == headers


def test_an_empty_body_is_posted_too() -> None:
    call = parse_http_command("curl -d '' https://a")
    assert call is not None
    assert call.webhook()["method"] == "POST"


@pytest.mark.parametrize(
    ("comment", "expected"),
    [
        ("# Nightly backup\n#   of the shop\n", "Nightly backup of the shop\n\n"),
        ("# About the file\n\n", ""),
        ("# Old backup\n#0 2 * * * /srv/old.sh\n", ""),
        ("# For more, see crontab(5)\n#\n# m h  dom mon dow   command\n", ""),
        ("# uses token=S3CRET\n", "uses token=***\n\n"),
    ],
)
def test_the_comment_above_a_line_describes_its_job(comment: str, expected: str) -> None:
    row, following = read(f"{comment}0 1 * * * /srv/a\n0 2 * * * /srv/b\n", name="/tmp/my.tab")
    assert row.document["description"] == f"{expected}my.tab:{row.number}: 0 1 * * * /srv/a"
    assert following.document["description"].startswith("my.tab:")


@pytest.mark.parametrize(
    "line", ["MAILTO=", "61 * * * * x", "0/5 * * * * x", "0 1 * * Monday x", 'A="b" # c']
)
def test_an_error_that_makes_debian_ignore_the_file_is_a_difference(line: str) -> None:
    assert "ignores a whole file" in read(f"0 1 * * * x\n{line}\n")[0].notes[0]


def test_a_date_that_does_not_exist_is_no_error_for_cron() -> None:
    assert not read("0 1 * * * x\n0 0 31 2 * off\n")[0].notes


@pytest.mark.parametrize("command", ["tar cf /b/$(date +%F).tar /a", "date +%F", "echo '50%'"])
def test_a_command_that_a_percent_sign_cuts_short_is_noted(command: str) -> None:
    assert "is cut short" in read(f"0 1 * * * {command}\n", **AS_COMMANDS)[0].notes[0]


def test_a_direct_request_keeps_redirects_and_reports_what_it_drops() -> None:
    text = "0 2 * * * curl -fsSL --retry 5 https://e.org/b >> /var/log/app.log\n"
    (row,) = read(text, direct=True, place=JobPlacement(labels={"host": "web1"}))
    assert row.document["webhook"]["follow_redirects"] is True
    for phrase in ("does not repeat", "log file", "from the leader node"):
        assert phrase in " ".join(row.notes)
    assert commands(text)[0]["run"].startswith("curl")


def test_a_missing_last_line_break_is_noted() -> None:
    (row,) = read("0 1 * * * x")
    assert row.outcome == IMPORTED
    assert "line break" in row.notes[0]


def test_a_job_behaves_as_cron_did() -> None:
    (row,) = read("0 1 * * * /bin/x\n")
    assert row.document is not None
    assert row.document["concurrency"] == "allow"
    assert row.document["missed_run_policy"] == "ignore"
    assert row.document["retry_policy"] == {"max_attempts": 1}
    assert row.document["name"] == "x-1"


@pytest.mark.parametrize(
    ("template", "word"),
    [
        ("http://h/{comand}", "{comand}"),
        ("h/{command}", "not an HTTP URL"),
        ("http://h/run", "no placeholder"),
    ],
)
def test_a_template_is_checked_before_any_line(template: str, word: str) -> None:
    with pytest.raises(InvalidDocument, match=word.replace("{", r"\{")):
        read("0 1 * * * x\n", url_template=template)


@pytest.mark.parametrize(
    "data", [b"", b"\n\n# only comments\n", b"\xff\xfe0 1 * * * x\n", b"=" * 50]
)
def test_input_without_entries_imports_nothing(data: bytes) -> None:
    for row in read(data):
        assert row.outcome != IMPORTED


@pytest.mark.parametrize("data", [b"\x00" * 100, b"\x1f\x8b\x08\x00\n0 1 * * * x\n"])
def test_binary_file_is_rejected(data: bytes) -> None:
    with pytest.raises(InvalidDocument, match="is not a text file"):
        read(data)


@pytest.mark.parametrize(
    ("command", "sign"),
    [
        ("/srv/a\u00a0--full", "a no-break space"),
        ("echo “hi”", "a left double quotation mark"),
        ("/srv/a –full", "an en dash"),
    ],
)
def test_lookalike_character_is_noted(command: str, sign: str) -> None:
    (row,) = read(f"0 1 * * * {command}\n")
    assert command_of(row) == command
    assert row.notes == (f"has {sign}, which the shell treats as an ordinary letter",)


def test_trailing_backslash_is_noted_as_unsupported() -> None:
    row, continuation = read("0 1 * * * /srv/a \\\n  --full\n")
    assert row.notes[0] == "ends in a backslash, but cron does not support line continuation"
    assert continuation.outcome == REFUSED


def test_comments_may_have_any_encoding_but_commands_need_the_given_one() -> None:
    data = "# für Köln\n0 1 * * * echo Köln\n".encode("cp1252")
    (row,) = read(data)
    assert row.outcome == REFUSED
    (row,) = read(data, encoding="cp1252")
    assert command_of(row) == "echo Köln"


@pytest.mark.parametrize(
    ("call", "timeout"),
    [
        ("curl -m 2.5 https://a", "2s500ms"),
        ("curl -m.5 https://a", "500ms"),
        ("curl -m 0 https://a", ""),
        ("wget -qO- -T 30 https://a", "30s"),
        ("wget -qO- --timeout=2m https://a", "2m"),
    ],
)
def test_curl_and_wget_timeouts_are_converted(call: str, timeout: str) -> None:
    parsed = parse_http_command(call)
    assert parsed is not None
    assert parsed.timeout == timeout


@given(st.text(st.sampled_from("*/5 0@daily#=%~\\\r\n\t'é“\u00a0\ufeff-TZ"), max_size=60))
def test_every_line_of_any_text_is_accounted_for(text: str) -> None:
    for data in (text.encode(), text.encode("cp1252", "replace")):
        for row in read(data, direct=True):
            assert row.outcome == IMPORTED or row.reason, row


AS_COMMANDS = {"place": JobPlacement(is_here=True)}


def commands(text: str | bytes, **options: Any) -> list[dict[str, Any]]:
    """Return the command options of the jobs imported from these lines."""
    rows = read(text, **{**AS_COMMANDS, **options})
    return [row.document["dispatch"]["command"] for row in rows if row.document is not None]


def test_commands_are_imported_unchanged_with_their_environment() -> None:
    data = (DATA / "crontab-debian").read_bytes()
    rows = read(data, kind="system", **AS_COMMANDS)
    assert outcomes(rows) == {IMPORTED: 18, REFUSED: 0, NOTED: 4}
    imported = commands(data, kind="system")
    lines = data.decode().replace(r"\%", "%").splitlines()
    for row in rows:
        if row.document is not None:
            parse_job(row.document)
            command = row.document["dispatch"]["command"]
            assert lines[row.number - 1].endswith(command["run"])
            assert command["user"] in ("root", "www-data", "logcheck")
    assert imported[0]["shell"] == "/bin/sh"
    assert imported[0]["env"] == {
        "PATH": "/usr/local/sbin:/usr/local/bin:/sbin:/bin:/usr/sbin:/usr/bin"
    }
    assert imported[-1]["env"] == {
        "MAILTO": "root",
        "PATH": "/usr/lib/sysstat:/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin",
    }


def test_a_users_lines_have_their_shell_zone_and_input() -> None:
    imported = commands((DATA / "crontab-user").read_bytes())
    assert {command["shell"] for command in imported} == {"/bin/bash"}
    assert (
        imported[0]["env"].items() >= {"BACKUP_DIR": "/srv/backup", "TZ": "Europe/Berlin"}.items()
    )
    assert "MAILTO" in imported[0]["env"]
    assert not any("user" in command for command in imported)
    (mail,) = [command for command in imported if command["run"].startswith("mail")]
    assert mail["run"] == 'mail -s "Monday" bob@example.org'
    assert mail["input"] == "Good morning Bob,\n\nthe week begins.\n"


def test_commands_go_to_the_worker_of_a_host_as_a_user() -> None:
    runner = JobPlacement(labels={"host": "db1"}, user="postgres")
    (command,) = commands("0 3 * * * vacuumdb --all\n", place=runner)
    assert command == {
        "run": "vacuumdb --all",
        "shell": "/bin/sh",
        "labels": {"host": "db1"},
        "user": "postgres",
    }


def test_ssh_commands_must_run_as_the_connections_user() -> None:
    text = "SHELL=/bin/bash\n0 3 * * * ann vacuumdb --all\n5 3 * * * root reboot\n"
    over = JobPlacement(connection="default/db1", user="ann")
    _, vacuum, reboot = read(text, kind="system", place=over)
    assert vacuum.document is not None
    parse_job(vacuum.document)
    options = {"connection": "default/db1", "run": "vacuumdb --all", "shell": "/bin/bash"}
    assert vacuum.document["dispatch"] == {"type": "ssh", "ssh": options}
    assert reboot.reason == "must run as root, but the connection default/db1 logs in as ann"


def test_secret_environment_variable_becomes_a_secret_reference() -> None:
    text = "PGPASSWORD=hunter2\n0 3 * * * pg_dump\n5 3 * * * mysqldump --password=hunter2\n"
    setting, dump, named = read(text, **AS_COMMANDS)
    assert "is stored as a secret" in setting.reason
    assert dump.document is not None
    assert "hunter2" not in str(dump.document)
    assert dump.document["dispatch"]["command"]["env"] == {"PGPASSWORD": "${secret:pgpassword}"}
    assert "everyone who can read the job" in " ".join(named.notes)


def test_direct_mode_converts_requests_and_keeps_other_commands() -> None:
    call, line = read(
        "1 * * * * curl https://e.org/a\n2 * * * * date\n", direct=True, **AS_COMMANDS
    )
    assert call.document is not None
    assert line.document is not None
    assert call.document["webhook"]["url"] == "https://e.org/a"
    assert "dispatch" not in call.document
    assert line.document["dispatch"]["type"] == "command"


def test_a_url_and_commands_exclude_each_other() -> None:
    with pytest.raises(InvalidDocument, match="use either a URL template or commands"):
        read("", url_template=TEMPLATE, **AS_COMMANDS)


def test_variables_reach_the_command_as_written() -> None:
    text = "USER=shop\nLOGNAME=x\nA=${secret:a} # b\nB='${{ run.id }} '\n0 1 * * * echo ${env:C}\n"
    (command,) = commands(text)
    assert command["env"] == {"USER": "shop", "A": "${!secret:a} # b", "B": "${!{ run.id }}"}
    assert command["run"] == "echo ${!env:C}"
