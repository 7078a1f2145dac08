"""Tests that adopted lines get the `PATH` and `USER` of their cron, and find their programs."""

import os
import subprocess

import pytest

from app.features.imports.adoption import cli as cron_cli
from app.features.imports.cron_environment import CRONIE_PATH, SYSTEMD_PATH, read_cron_environment
from app.features.imports.importers.crontab.programs import programs_of
from engine.dispatch.commands.launch import PATH, command_environment, own_account
from engine.dispatch.commands.order import Order
from tests.kit.features.crontabs import (
    adopt,  # noqa: F401
    jobs,
    write,
)
from tests.kit.programs import require_root

LOGIN_PATH = f"{SYSTEMD_PATH}:/usr/games:/snap/bin"
UNIT = "[Service]\nEnvironmentFile=-/etc/default/cron\nExecStart=/usr/sbin/cron -f {} $EXTRA_OPTS\n"
CRON, DROP_IN = "usr/lib/systemd/system/cron.service", "etc/systemd/system/cron.service.d/a.conf"
LOGIN = {"etc/environment": f'PATH="{LOGIN_PATH}"\n'}
DEBIAN = {"etc/os-release": "ID=debian\n", CRON: UNIT.format(""), **LOGIN}
OLD_UBUNTU = {"etc/os-release": 'ID=ubuntu\nVERSION_ID="20.04"\n', **LOGIN}
UBUNTU = {"etc/os-release": 'ID=ubuntu\nVERSION_ID="24.04"\n', **LOGIN}
ROCKY = {"etc/os-release": 'ID="rocky"\nID_LIKE="rhel centos fedora"\n', **LOGIN}
CROND = {
    "usr/lib/systemd/system/crond.service": (
        "[Service]\nEnvironmentFile=/etc/sysconfig/crond\nExecStart=/usr/sbin/crond -n $CRONDARGS\n"
    )
}


def install(root, files):
    for name, text in files.items():
        write(root / name, text)


def install_program(file, text="exit"):
    write(file, f"#!/bin/sh\n{text}\n").chmod(0o755)


@pytest.fixture(autouse=True)
def same_clock(monkeypatch):
    monkeypatch.setattr(cron_cli, "check_clock", lambda _: None)


def variables(run):
    return [job["dispatch"]["command"]["env"] for job in jobs(run)]


@pytest.mark.parametrize(
    ("files", "path"),
    [
        (DEBIAN, PATH),
        (OLD_UBUNTU, PATH),
        (UBUNTU, LOGIN_PATH),
        (UBUNTU | {CRON: UNIT.format("-P")}, LOGIN_PATH),
        (UBUNTU | {CRON: UNIT.format("-P"), "etc/environment": ""}, SYSTEMD_PATH),
        (UBUNTU | {CRON: UNIT.format(""), "etc/default/cron": "EXTRA_OPTS='-L 5 -lP'"}, LOGIN_PATH),
        (UBUNTU | {CRON: UNIT.format(""), "etc/default/cron": "#EXTRA_OPTS=-P"}, PATH),
        (
            UBUNTU | {CRON: UNIT.format("-P"), DROP_IN: "[Service]\nExecStart=\nExecStart=cron"},
            PATH,
        ),
        (UBUNTU | {CRON: UNIT.format("-P"), "etc/systemd/system/cron.service": UNIT}, PATH),
        (ROCKY, CRONIE_PATH),
        (ROCKY | CROND | {"usr/sbin/crond": f"\0{CRONIE_PATH}\0"}, CRONIE_PATH),
        (ROCKY | CROND | {"usr/sbin/crond": f"\0{PATH}\0"}, PATH),
        (ROCKY | CROND | {"etc/sysconfig/crond": "CRONDARGS=-P"}, SYSTEMD_PATH),
        (ROCKY | CROND | {"etc/sysconfig/crond": "CRONDARGS=-s -P\nPATH=/opt:/bin"}, "/opt:/bin"),
    ],
)
def test_the_path_is_that_of_the_machines_cron(tmp_path, files, path):
    install(tmp_path, files)
    assert read_cron_environment(tmp_path).path == path


@pytest.mark.parametrize(
    ("command", "files"),
    [
        ("a --x | b > /tmp/c 2>&1; d & e || f", "/p/a /p/b /p/d /p/e /p/f"),
        ("command -v a >/dev/null && a", "/p/a?"),
        ("test -x /s/a || { cd / && b --report /c; }", "/p/b"),
        ("[ -x /s/a ] && if [ ! -d /run ]; then /s/a; fi", "/s/a?"),
        ("cd /srv && ./a; (cd x; bin/b); ../c", "/srv/a /srv/x/bin/b /c"),
        ("~/a; $HOME/b; \"${HOME}/c d\"; 'e'", "/h/a /h/b /h/c d /p/e"),
        ("X=1 nice -n 19 ionice -c3 flock -w 5 /l a", "/p/nice /p/ionice /p/flock /p/a"),
        ("timeout -k 5 1h a; flock -n /l -c 'b | c'", "/p/timeout /p/a /p/flock /p/b /p/c"),
        ("PATH=/q a; env PATH=/r b; c; export PATH=/s; d", "/q/a /p/env /r/b /p/c /s/d"),
        ('echo "$(a "x y")" `b` \'$(c)\' $((1 + 2)) # d', "/p/a /p/b"),
        ("sh -c 'exec a'; bash -lc b", "/p/sh /p/a /p/bash"),
        (". ./env && a && /b; $TOOL x; cd $DIR; ./c", "/b"),
        ("for x in a b; do c $x; done; /opt/*/d", "/p/c"),
        ("a; case $x in b) c;; esac", "/p/a"),
        ("a; b 'unterminated", "/p/a"),
    ],
)
def test_the_programs_of_a_line(command, files):
    programs = programs_of(command, {"PATH": "/p", "HOME": "/h"})
    assert " ".join(found.files[0] + "?" * found.is_tested for found in programs) == files


def test_a_guarded_line_does_its_work_on_ubuntu(adopt, run, tmp_path):  # noqa: F811  # a fixture
    folder, line = tmp_path / "opt", "command -v sitebackup >/dev/null && sitebackup | cat"
    install(tmp_path, UBUNTU | {"etc/environment": f"PATH={folder}:{PATH}\n"})
    for place in (tmp_path / folder.relative_to("/"), folder):  # it is looked up, and it runs
        install_program(place / "sitebackup", "echo saved")
    write(tmp_path / "etc/crontab", f"0 3 * * * root {line}\n")
    output = adopt()
    assert f"finds {folder}/sitebackup" in output
    assert f"PATH={folder}:{PATH} (from /etc/environment)" in output
    (job,) = jobs(run)
    options = {name: job["dispatch"]["command"][name] for name in ("run", "env")}
    names = dict.fromkeys(("execution_id", "job_id", "namespace", "name"), "a")
    order = Order(**names, attempt=1, scheduled_us=0, timeout_us=1, options=options)
    env = command_environment(order, order.command, own_account(), "")
    assert subprocess.check_output(["/bin/sh", "-c", line], env=env) == b"saved\n"


def test_cronie_sets_user_whatever_the_crontab_says(adopt, run, tmp_path):  # noqa: F811  # a fixture
    install(tmp_path, ROCKY)
    write(tmp_path / "etc/crontab", "0 3 * * * ann a\nUSER=x\nPATH=/own\n0 4 * * * bob b\n")
    assert "Chronos runs" in adopt()
    assert variables(run) == [{"PATH": CRONIE_PATH, "USER": "ann"}, {"PATH": "/own", "USER": "bob"}]


def test_later_imports_update_the_same_job(adopt, run, tmp_path):  # noqa: F811  # a fixture
    def import_machine():
        return run("import", "crontab", "--machine", str(tmp_path), "--host", "web1").output

    install(tmp_path, UBUNTU)
    import_machine()
    assert variables(run) == [{"PATH": LOGIN_PATH}]
    adopt()
    assert variables(run) == [{"PATH": LOGIN_PATH}]
    (before,) = jobs(run)
    adopt(stop=f"rm -f {tmp_path}/running")
    import_machine()
    assert [job["version"] for job in jobs(run)] == [before["version"]]
    write(tmp_path / "etc/crontab", "0 4 * * * www-data /srv/digest\n")
    import_machine()
    assert variables(run) == [{"PATH": LOGIN_PATH}]
    install(tmp_path, DEBIAN)
    adopt(stop="true")
    assert variables(run) == [{"PATH": PATH}]


def test_nothing_is_switched_if_only_cron_may_find_a_program(adopt, run, tmp_path):  # noqa: F811  # a fixture
    write(tmp_path / "etc/crontab", "0 3 * * * root command -v tool && tool\n0 4 * * * root typo\n")
    install_program(tmp_path / "usr/local/bin/tool")
    assert "cron may find /usr/local/bin/tool" in adopt()
    assert not jobs(run)
    install(tmp_path, DEBIAN)
    output = adopt()
    assert "finds no tool that root may execute; the line tests for it" in output
    assert "crontab:2: finds no typo that root may execute; it fails under cron too" in output
    assert variables(run) == [{}, {}]


@pytest.mark.external
def test_programs_are_looked_up_as_the_user_of_the_line(adopt, tmp_path):  # noqa: F811  # a fixture
    require_root()
    passwd = "root:x:0:0::/root:/bin/sh\nann:x:61234:61234::/home/ann:/bin/sh\n"
    install(tmp_path, DEBIAN | {"etc/passwd": passwd})
    write(tmp_path / "etc/crontab", "0 3 * * * ann ~/own; /root/own\n0 4 * * * root ./own\n")
    for user in ("home/ann", "root"):
        install_program(tmp_path / user / "own")
    os.chmod(tmp_path, 0o755)
    os.chmod(tmp_path / "root", 0o700)
    output = adopt()
    assert "finds no /root/own that ann may execute" in output
    assert "found 2 of 3" in output
