"""`chronosctl import crontab` keeps the lines of different hosts, users and files apart."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.config.machine import machine_timezone
from engine.state.migrations.crontab_origins import with_crontab_origin
from tests.kit.features.crontabs import jobs, write
from tests.kit.fixtures.cli import Run

BACKUP = "0 3 * * * /srv/backup.sh\n"


def imported(run: Run, *args: object, stdin: str | None = None, code: int = 0) -> list[Any]:
    result = run("import", "crontab", *map(str, args), "-o", "json", stdin=stdin)
    assert result.exit_code == code, result.output
    return json.loads(result.stdout)


def outcomes(run: Run, *args: object, stdin: str | None = None) -> list[str]:
    rows = imported(run, *args, stdin=stdin)
    return [row["outcome"] for row in rows if row["outcome"] != "noted"]


def commands(run: Run) -> list[Any]:
    return [job["dispatch"]["command"] for job in jobs(run)]


def test_ten_hosts_get_ten_sets_of_jobs_and_importing_again_changes_nothing(run, tmp_path) -> None:
    file = write(tmp_path / "nightly.tab", f"# Backup\n{BACKUP}0 4 * * * /srv/clean.sh\n")
    hosts = [f"db{number}" for number in range(10)]
    for host in hosts:
        assert outcomes(run, file, "--host", host) == ["imported"] * 2
    before = jobs(run)
    assert sorted(command["labels"]["host"] for command in commands(run)) == sorted(hosts * 2)
    for host in hosts:
        assert outcomes(run, file, "--host", host) == ["known"] * 2
    assert jobs(run) == before


def test_the_same_line_of_two_users_or_two_services_is_two_jobs(run: Run) -> None:
    for user in ("ann", "bob"):
        assert outcomes(run, "-", "--here", "--user", user, stdin=BACKUP) == ["imported"]
    assert [command["user"] for command in commands(run)] == ["ann", "bob"]
    for host in ("web1", "web2"):
        template = f"http://{host}.test/run/{{line}}"
        assert outcomes(run, "-", "--url-template", template, stdin=BACKUP) == ["imported"]


@pytest.mark.parametrize(
    ("names", "texts"),
    [
        (("shop.tab", "blog.tab"), ("0 3 * * * /shop/backup.sh\n", "0 3 * * * /blog/backup.sh\n")),
        (("shop.tab", "blog.tab"), (BACKUP, BACKUP)),
        (("shop/crontab", "blog/crontab"), (f"SITE=shop\n{BACKUP}", f"SITE=blog\n{BACKUP}")),
        (("a/crontab", "b/crontab"), tuple(f"0 3 * * * curl e.test/?key={key}\n" for key in "ab")),
        (("a/app.tab", "b/app.tab"), (f"USER=shop\n{BACKUP}", f"USER=blog\n{BACKUP}")),
        (("-", "-"), ("0 3 * * * /srv/backup.sh shop\n", "0 3 * * * /srv/backup.sh blog\n")),
    ],
)
def test_a_line_never_replaces_the_job_of_another_file(run, tmp_path, names, texts) -> None:
    for name, text in zip(names, texts, strict=True):
        file = name if name == "-" else write(tmp_path / name, text)
        assert outcomes(run, file, "--host", "web1", stdin=text) == ["imported"]
    assert [job["version"] for job in jobs(run)] == [1, 1]


def test_edited_variables_schedules_and_comments_update_the_jobs(run: Run) -> None:
    text = f"KEEP=7\n{BACKUP}0 4 * * * /srv/clean.sh\n"
    imported(run, "-", "--here", "--timezone", "Europe/Paris", "--timeout", "2h", stdin=text)
    text = (
        "KEEP=90\n# Backup\n0 3 * * * /srv/backup.sh\nCRON_TZ=Asia/Tokyo\n0 5 * * * /srv/clean.sh\n"
    )
    assert outcomes(run, "-", "--here", stdin=text) == ["changed"] * 2
    backup, clean = jobs(run)
    assert backup["dispatch"]["command"]["env"] == {"KEEP": "90"}
    assert backup["description"].startswith("Backup\n")
    assert (backup["timezone"], backup["timeout"]) == ("Europe/Paris", "2h")
    assert (clean["timezone"], clean["schedule"]) == ("Asia/Tokyo", "0 5 * * *")


def test_moved_and_repeated_lines_keep_their_jobs(run: Run) -> None:
    long = f"0 1 * * * /srv/x {'ä' * 900}\n"
    text = f"DB=live\n{BACKUP}DB=test\n{BACKUP}{long}"
    names = [row["job"] for row in imported(run, "-", "--here", stdin=text) if row["job"]]
    rows = imported(run, "-", "--here", stdin=f"DB=new\n{BACKUP}{text}")
    assert [row["job"] for row in rows if row["outcome"] == "known"] == names


def test_edited_lines_with_one_schedule_and_program_are_never_swapped(run, tmp_path) -> None:
    text = "".join(f"0 3 * * * /srv/backup.sh --db d{number}\n" for number in range(12))
    before = imported(run, write(tmp_path / "a.tab", text), "--here")
    after = imported(run, write(tmp_path / "a.tab", text.replace("--db", "-d")), "--here")
    assert [(row["job"], "changed") for row in before] == [(r["job"], r["outcome"]) for r in after]
    fewer = write(tmp_path / "a.tab", text.partition("\n")[2])
    assert set(outcomes(run, fewer, "--here", "--dry-run")) == {"imported"}


def test_an_edited_path_argument_updates_the_job(run, tmp_path) -> None:
    text = "0 3 * * * pg_dump shop | gzip > /srv/old.gz\n"
    imported(run, write(tmp_path / "a.tab", text), "--here")
    imported(run, write(tmp_path / "a.tab", text.replace("old", "new")), "--here")
    assert [command["run"] for command in commands(run)] == ["pg_dump shop | gzip > /srv/new.gz"]


def test_one_shared_line_does_not_make_two_crontabs_one(run: Run) -> None:
    for site in ("shop", "blog"):
        imported(run, "-", "--here", stdin=f"0 1 * * * /srv/ping\n0 3 * * * /srv/backup {site}\n")
    assert {"/srv/backup shop", "/srv/backup blog"} < {command["run"] for command in commands(run)}


def test_a_moved_line_keeps_its_url_and_a_new_one_gets_its_own(run: Run) -> None:
    template = ("--url-template", "http://web1.test/run/{name}?line={line}")
    text = "0 3 * * * /bin/echo db1\n0 4 * * * /bin/echo db2\n"
    imported(run, "-", *template, "--method", "POST", stdin=text)
    before = {job["name"]: job["webhook"] for job in jobs(run)}
    for comment in ("# First\n", "# Second\n"):
        imported(run, "-", *template, stdin=f"0 2 * * * /bin/echo db0\n{comment}{text}")
    after = {job["name"]: job["webhook"] for job in jobs(run)}
    assert after.pop("echo-1-2")["url"] == "http://web1.test/run/echo-1-2?line=1"
    assert after == before


def test_removing_cron_tz_returns_to_the_machines_zone(run: Run) -> None:
    imported(run, "-", "--here", stdin=f"CRON_TZ=Pacific/Chatham\n{BACKUP}")
    imported(run, "-", "--here", stdin=BACKUP)
    assert [job["timezone"] for job in jobs(run)] == [machine_timezone(Path("/"))]


def test_an_inserted_block_does_not_take_the_job_of_another_secret(run: Run) -> None:
    block = "DB=postgres://u:pw@{}/d\n0 3 * * * echo reset\n"
    imported(run, "-", "--here", stdin=block.format("live"))
    both = block.format("test") + block.format("live")
    assert outcomes(run, "-", "--here", stdin=both) == ["imported", "known"]
    assert [command["env"]["DB"] for command in commands(run)] == ["${secret:db}", "${secret:db-2}"]


def test_jobs_that_cannot_be_matched_any_more_are_reported(run: Run) -> None:
    args = ("import", "crontab", "-", "--host", "db1")
    assert "same crontab" not in run(*args, stdin=BACKUP).stderr
    job = json.loads(run("job", "get", "backup.sh-1", "-o", "json").stdout)
    copy = {name: job[name] for name in ("schedule", "tags", "dispatch")} | {"name": "copy"}
    assert run("job", "apply", "-f", "-", stdin=json.dumps(copy)).exit_code == 0
    assert run("job", "set", "backup.sh-1", "namespace=team").exit_code == 0
    for _ in range(2):
        strays = re.findall(r"(\S+) was imported from the same", run(*args, stdin=BACKUP).stderr)
        assert sorted(strays) == ["default/copy", "team/backup.sh-1"]


def test_each_value_of_a_variable_gets_its_own_secret(run: Run) -> None:
    line = "DATABASE_URL=postgres://app:{0}@{0}.invalid/shop\n0 1 * * * /srv/{0}.sh\n"
    imported(run, "-", "--here", "-n", "team", stdin=line.format("live") + line.format("test"))
    imported(run, "-", "--host", "db2", "-n", "team", stdin=line.format("other"))
    assert len({command["env"]["DATABASE_URL"] for command in commands(run)}) == 3
    assert run("config", "secret", "list").stdout.count("database-url") == 3


def test_the_api_recognizes_what_the_command_imported(run: Run, served, tmp_path) -> None:
    text = "0 1 * * * wget -q -O /dev/null http://127.0.0.1:9/a\n"
    imported(run, write(tmp_path / "web.tab", text), "--here", "--timezone", "UTC")
    for name in ("web.tab", "file"):
        response = httpx.post(
            f"{served.url}/api/v1/imports/crontab",
            content=text,
            params={"here": True, "name": name},
        )
        assert [item["outcome"] for item in response.json()["data"]["items"]] == ["known"]


def released_job(run: Run, name: str, description: str, target: dict[str, Any]) -> None:
    """Create a job as release 0.1.2 imported it, with what the upgrade has added."""
    command = {
        "dispatch": {"type": "command", "command": target | {"shell": "/bin/sh"}},
        "guarantee": "at_most_once",
        "as_cron": False,
    }
    document = {
        "name": name,
        "description": description,
        "schedule": "0 3 * * *",
        "timeout": "24h",
        "concurrency": "allow",
        "missed_run_policy": "ignore",
        "enabled": False,
        "retry_policy": {"max_attempts": 1},
        "tags": {"source": "crontab"},
        **(target if "webhook" in target else command),
    }
    document = with_crontab_origin(document)
    assert run("job", "apply", "-f", "-", stdin=json.dumps(document)).exit_code == 0


def test_jobs_of_an_earlier_release_are_recognized_per_host(run: Run, tmp_path: Path) -> None:
    command = {"run": "/srv/backup.sh", "labels": {"host": "db1"}}
    released_job(run, "old", f"nightly.tab:1: {BACKUP.strip()}", command)
    file = write(tmp_path / "nightly.tab", f"# Backup\n{BACKUP}")
    assert outcomes(run, file, "--host", "db1") == ["known"]
    assert jobs(run)[0]["tags"]["origin-host"] == "db1"
    assert not jobs(run)[0].get("as_cron")
    assert outcomes(run, file, "--host", "db2") == ["imported"]
    assert outcomes(run, file, "--host", "db1") == ["known"]
    write(file, BACKUP.replace("0 3", "0 4"))
    assert [row["job"] for row in imported(run, file, "--host", "db1")] == ["default/old"]
    assert outcomes(run, file, "--host", "db1") == ["known"]


def test_a_file_name_alone_does_not_identify_a_crontab(run: Run, served, tmp_path: Path) -> None:
    shop, blog = (f"0 3 * * * /srv/{site}/backup.sh\n" for site in ("shop", "blog"))
    released_job(run, "old", f"crontab:1: {shop.strip()}", {"run": "/srv/shop/backup.sh"})
    assert outcomes(run, write(tmp_path / "blog/crontab", blog), "--here") == ["imported"]
    for text in (shop, blog):
        url = f"{served.url}/api/v1/imports/crontab?host=web1"
        assert httpx.post(url, content=text).json()["data"]["created"] == 1


def test_exactly_the_removed_lines_are_reported(run: Run, tmp_path: Path) -> None:
    def removed(*args: object) -> set[str]:
        result = run("import", "crontab", *map(str, args), "--host", "db1")
        return set(re.findall(r"the line of default/(\w+)", result.stderr))

    for name in ("crontab", "cron.d/a", "cron.d/b", "cron.d/c.cron"):
        write(tmp_path / "etc" / name, f"0 3 * * * root /srv/{Path(name).stem}\n")
    spool = write(tmp_path / "var/spool/cron/crontabs/ann", "0 3 * * * /srv/purge\n")
    folder, machine = tmp_path / "etc/cron.d", ("--machine", tmp_path)
    assert removed(*machine) == removed(folder / "c.cron") == removed(*machine) == set()
    assert removed(folder) == set()
    assert removed(write(spool, "# 0 3 * * * /srv/purge\n")) == {"purge"}
    spool.unlink()
    (folder / "b").unlink()
    assert removed(folder) == {"b"}
    assert removed(*machine) == {"b", "purge"}


def test_lines_that_an_earlier_release_misread_are_corrected(run: Run, tmp_path: Path) -> None:
    released_job(run, "a", "shop:1: 0 3 * * * backup cd /usr", {"run": "backup cd /usr"})
    released_job(run, "b", "nobody:1: 0 3 * * * id -un", {"run": "id -un"})
    write(tmp_path / "m/etc/cron.d/shop", "0 3 * * * backup cd /usr\n")
    write(tmp_path / "m/var/spool/cron/crontabs/nobody", "0 3 * * * id -un\n")
    assert outcomes(run, "--machine", tmp_path / "m", "--here") == ["changed"] * 2
    runs = [(command["user"], command["run"]) for command in commands(run)]
    assert runs == [("backup", "cd /usr"), ("nobody", "id -un")]


def test_an_http_job_becomes_a_command_only_with_overwrite(run: Run) -> None:
    line = "0 3 * * * curl https://e.org/a"
    released_job(run, "call", f"crontab:1: {line}", {"webhook": {"url": "https://e.org/a"}})
    assert outcomes(run, "-", "--here", stdin=f"{line}\n") == ["conflict"]
    assert jobs(run)[0]["version"] == 1
    assert outcomes(run, "-", "--here", "--overwrite", stdin=f"{line}\n") == ["changed"]
    assert commands(run)[0]["run"] == "curl https://e.org/a"


def test_a_whole_machine_is_previewed_with_every_skipped_file(run: Run, tmp_path: Path) -> None:
    root = tmp_path / "root"
    write(root / "etc/timezone", "Asia/Tokyo\n")
    write(root / "etc/crontab", "25 6 * * * root cd / && run-parts --report /etc/cron.daily\n")
    write(root / "srv/shop.cron", "0 1 * * * munin /usr/bin/munin-cron\n")
    write(root / "etc/cron.d/db.cron", "0 4 * * * root echo dump\n")
    write(root / "etc/cron.d/db.dpkg-old", "0 4 * * * root echo dump\n")
    write(root / "etc/cron.d/old/db", "0 4 * * * root echo dump\n")
    (root / "etc/cron.d/binary").write_bytes(b"\0" * 99)
    (root / "etc/cron.d/linked").symlink_to("/srv/shop.cron")
    (root / "etc/cron.d/missing").symlink_to("/srv/none")
    write(root / "etc/cron.daily/logrotate", "#!/bin/sh\n", 0o755)
    write(root / "etc/cron.daily/off", "#!/bin/sh\n")
    write(root / "etc/cron.weekly/man-db", "#!/bin/sh\n", 0o755)
    write(root / "var/spool/cron/crontabs/ann", BACKUP, 0o600)
    rows = imported(run, "--machine", root, "--host", "db1", code=1)
    by_name = {str(Path(row["file"]).relative_to(root)): row for row in rows}
    assert {name: (row["outcome"], row["runs_as"]) for name, row in by_name.items()} == {
        "etc/crontab": ("imported", "root"),
        "etc/cron.d/binary": ("refused", None),
        "etc/cron.d/db.cron": ("refused", None),
        "etc/cron.d/db.dpkg-old": ("skipped", None),
        "etc/cron.d/linked": ("imported", "munin"),
        "etc/cron.d/missing": ("refused", None),
        "etc/cron.d/old": ("skipped", None),
        "etc/cron.daily/logrotate": ("skipped", None),
        "etc/cron.daily/off": ("skipped", None),
        "etc/cron.weekly/man-db": ("skipped", None),
        "var/spool/cron/crontabs/ann": ("imported", "ann"),
    }
    assert "is run as root by the job for line 1" in by_name["etc/cron.daily/logrotate"]["reason"]
    assert "not run by any" in by_name["etc/cron.weekly/man-db"]["reason"]
    assert {job["timezone"] for job in jobs(run)} == {"Asia/Tokyo"}
    assert outcomes(run, "-", "--host", "db1", "--user", "ann", stdin=BACKUP) == ["known"]
    copy = write(tmp_path / "copy/cron.d/linked", "0 2 * * * munin /usr/bin/munin-cron\n")
    assert outcomes(run, copy, "--host", "db1") == ["changed"]


def test_a_preview_needs_no_location_and_says_where_and_as_whom(run: Run) -> None:
    result = run("import", "crontab", "-", "--dry-run", stdin=BACKUP)
    assert "runs as the node's user on the leader node: /srv/backup.sh" in result.stdout
    assert "here, host or connection" in result.stderr
    assert jobs(run) == []
