"""Tests that `cron adopt` leaves cron in charge unless every line will run."""

# ruff: noqa: F811  # a fixture is imported

import shutil
from importlib.resources import files

import pytest

from app.config.machine import machine_timezone
from app.features.imports.adoption import cli as cron_cli
from app.features.imports.adoption import switch as cron_switch
from app.writes import job_checks
from engine.model.repository_sync import SyncedResource
from tests.kit.features.crontabs import (
    adopt,  # noqa: F401
    jobs,
    write,
)


def test_what_would_not_run_is_named(adopt, tmp_path):
    assert "runs no commands as www-data" in adopt(users=["root"])
    assert "clock" in adopt()
    write(tmp_path / "etc/cron.d/old", "0 3 * * * root /srv/old")
    assert "--include-ignored" in adopt()


def test_a_failed_step_is_undone_and_can_be_repeated(adopt, tmp_path, monkeypatch):
    monkeypatch.setattr(cron_cli, "check_clock", lambda _: None)
    assert "cron is still in charge" in adopt(stop=f"rm {tmp_path}/running; false")
    write(tmp_path / "etc/cron.d/update.master", "0 3 * * * root /srv/update\n")
    write(tmp_path / "etc/os-release", 'ID=rocky\nID_LIKE="rhel fedora"\n')
    assert "Chronos runs the jobs of web1" in adopt()


def test_the_zone_is_read_from_a_copied_file(tmp_path):
    write(tmp_path / "etc/timezone", "Etc/UTC\n")
    shutil.copy(files("tzdata") / "zoneinfo/Asia/Tokyo", tmp_path / "etc/localtime")
    assert machine_timezone(tmp_path) == "Asia/Tokyo"
    write(tmp_path / "etc/localtime", "damaged")
    (tmp_path / "etc/timezone").unlink()
    assert machine_timezone(tmp_path) == ""


def test_adopting_again_names_what_does_not_run_and_restoring_repeats_no_boot(
    adopt, run, tmp_path, monkeypatch
):
    monkeypatch.setattr(cron_cli, "check_clock", lambda _: None)
    write(tmp_path / "etc/cron.d/boot", "@reboot root /srv/daemon\n")
    adopt()
    stopped = cron_switch.CronService(
        "true", f"test -e {tmp_path}/run/crond.reboot", is_running=False
    )
    monkeypatch.setattr(cron_switch.CronService, "find", lambda *_: stopped)
    options = ("--root", str(tmp_path), "--host", "web1", "--yes")
    write(tmp_path / "etc/crontab", "")
    assert "--removed" in run("cron", "adopt", *options).output
    assert run("cron", "adopt", *options, "--removed", "disable").exit_code == 0
    write(tmp_path / "etc/crontab", "0 3 * * * www-data /srv/digest\n")
    again = run("cron", "adopt", *options)
    assert (again.exit_code, "job enable default/digest-1" in again.output) == (0, True)
    (tmp_path / "run").mkdir()
    assert run("cron", "restore", *options).exit_code == 0
    assert not any(job["enabled"] for job in jobs(run))


def test_jobs_that_were_imported_by_hand_are_neither_doubled_nor_lost(
    adopt, run, tmp_path, monkeypatch
):
    monkeypatch.setattr(cron_cli, "check_clock", lambda _: None)
    adopt()
    options = ("--root", str(tmp_path), "--host", "web1", "--yes")
    options += ("--stop-command", "true", "--start-command", "true")
    run("import", "crontab", "--machine", str(tmp_path), "--here", "--enable", "-n", "here")
    assert "differently: here/digest-1" in run("cron", "adopt", *options).output
    assert run("cron", "adopt", *options, "--removed", "disable").exit_code == 0
    run("import", "crontab", "-", "--host", "web1", "--enable", stdin="0 4 * * * moved\n")
    assert run("cron", "restore", *options).exit_code == 0
    assert [job["name"] for job in jobs(run) if job["enabled"]] == ["moved-1"]


def test_only_adoption_ends_the_wait_for_a_worker(adopt, run, tmp_path, monkeypatch):
    def wait_after_import():
        result = run("import", "crontab", "--machine", str(tmp_path), "--host", "web1")
        assert result.exit_code == 0
        (job,) = jobs(run)
        return job["dispatch"]["command"]["max_wait"], job["version"]

    monkeypatch.setattr(cron_cli, "check_clock", lambda _: None)
    assert wait_after_import() == wait_after_import() == ("366d", 1)
    adopt()
    assert wait_after_import() == ("", 2)


def test_an_unknown_zone_is_refused(adopt, run, tmp_path):
    write(tmp_path / "etc/localtime", "damaged")
    assert "--timezone" in adopt()
    result = run("import", "crontab", "--machine", str(tmp_path), "--host", "web1")
    assert (result.exit_code, "no known time zone" in result.output) == (2, True)
    assert not jobs(run)


def test_nothing_is_switched_that_git_would_revert(adopt, run, tmp_path, monkeypatch):
    def refusal(command, in_git, *options):
        monkeypatch.setattr(job_checks, "_synced", lambda *_: SyncedResource(1, f"a.b.{in_git}"))
        options += ("--stop-command", "true", "--start-command", "true")
        result = run("cron", command, "--root", str(tmp_path), "--host", "web1", "--yes", *options)
        assert (result.exit_code, [job["enabled"] for job in jobs(run)]) == (1, [True])
        return result.output

    monkeypatch.setattr(cron_cli, "check_clock", lambda _: None)
    adopt()
    run("apply", "-f", "-", stdin="{kind: repository, name: ops, url: 'http://127.0.0.1:1/a.git'}")
    assert "ops would revert" in refusal("adopt", "off")
    assert "Git would enable default/digest-1" in refusal("restore", "on")
    write(tmp_path / "etc/crontab", "0 4 * * * root /srv/other\n")
    assert "Git would enable default/digest-1" in refusal("adopt", "on", "--removed", "disable")


@pytest.fixture
def cron(run, tmp_path, monkeypatch):
    """Run a `cron` command on the machine in `tmp_path`."""
    monkeypatch.setattr(cron_cli, "check_clock", lambda _: None)
    (tmp_path / "run").mkdir()
    commands = ("--stop-command", "true", "--start-command", f"touch {tmp_path}/running")
    return lambda *words: run("cron", *words, "--root", str(tmp_path), "--yes", *commands)


def enabled(run):
    return sorted(job["name"] for job in jobs(run) if job["enabled"])


@pytest.mark.parametrize("options", [(), ("--follow",)])
def test_restoring_leaves_nothing_running_whatever_was_edited(adopt, cron, run, tmp_path, options):
    write(tmp_path / "etc/cron.d/shop", "0 1 * * * root /srv/a\n0 2 * * * root /srv/b\n")
    adopt(*options)
    write(tmp_path / "etc/cron.d/shop", "0 5 * * * root /srv/other\n61 * * * * root typo\n")
    assert cron("restore").exit_code == 0
    assert (enabled(run), (tmp_path / "running").exists()) == ([], True)
    write(tmp_path / "etc/cron.d/shop", "0 1 * * * root /srv/a\n")
    assert cron("adopt", *options).exit_code == 0
    assert (len(enabled(run)), len(jobs(run))) == (2, 3)


def test_pruning_warns_about_copied_lines_and_leaves_followed_ones(adopt, cron, run, tmp_path):
    def prune():
        own = "{name: own, schedule: '@daily', url: 'http://127.0.0.1:1/'}"
        return run("apply", "-f", "-", "--prune", "--yes", stdin=own).output

    adopt()
    assert "pruning deletes 1 job from the crontabs of web1" in prune()
    assert (cron("restore").exit_code, (tmp_path / "running").exists()) == (0, True)
    assert cron("adopt", "--follow").exit_code == 0
    assert ("crontabs" in prune(), enabled(run)) == (False, ["digest", "own"])
    exported = run("config", "export", "--jobs").stdout
    assert ("name: own" in exported, "digest" in exported) == (True, False)


def test_following_begins_only_if_no_line_is_lost(adopt, cron, run, tmp_path, monkeypatch):
    assert "/etc/crontab:1: the worker runs no commands as www-data" in adopt(
        "--follow", users=["root"]
    )
    assert "cron is still in charge" in adopt("--follow", stop="false")
    write(tmp_path / "etc/cron.d/old.sh", "0 3 * * * root /srv/old\n")
    assert "/etc/cron.d/old.sh: is ignored, as by cron" in adopt("--follow")
    assert "Alarm: /etc/cron.d/old.sh on web1 cannot run" in run("status").output
    assert "follows its line in /etc/crontab on web1" in run("status", "digest").output
    assert "add --follow" in cron("adopt").output
    run("job", "disable", "digest")
    monkeypatch.setattr(cron_switch, "_now_s", lambda: 59)
    again = cron("adopt", "--follow")
    assert (again.exit_code, "job enable default/digest" in again.output) == (0, True)
    assert "waiting" not in again.output


@pytest.mark.parametrize("options", [(), ("--follow",)])
def test_lines_that_are_off_are_named_and_stay_off(adopt, cron, run, tmp_path, options):
    write(tmp_path / "etc/cron.d/shop", "0 1 * * * root invoices\n0 2 * * * root reminders\n")
    adopt(*options)
    _, invoices, reminders = sorted(job["name"] for job in jobs(run))
    run("job", "disable", invoices)
    run("job", "pause", reminders, "--for", "1d")
    running = enabled(run)
    failing = ("--root", str(tmp_path), "--stop-command", "true", "--start-command", "false")
    assert "Chronos is still in charge" in run("cron", "restore", "--yes", *failing).output
    assert enabled(run) == running
    restored = cron("restore").output
    assert f"default/{invoices} is disabled, but cron will run its line" in restored
    assert "/etc/cron.d/shop: 0 2 * * * root reminders" in restored
    preview = cron("adopt", *options, "--dry-run").output
    assert f"default/{invoices} stays disabled" in preview
    assert f"default/{reminders} stays paused" in preview
    assert "1 line can run" in preview
    assert "cron is still in charge" in adopt(*options, stop="false")
    assert (cron("adopt", *options).exit_code, enabled(run)) == (0, running)


def test_a_disabled_line_that_was_edited_under_cron_is_held(adopt, cron, run, tmp_path):
    adopt("--follow")
    run("job", "disable", "digest")
    cron("restore")
    write(tmp_path / "etc/crontab", "0 3 * * * www-data /srv/digest 2>&1\n")
    assert "default/digest-2 stays held" in cron("adopt", "--follow", "--dry-run").output
    assert cron("adopt", "--follow").exit_code == 0
    assert "resembles default/digest" in run("status").output
