"""Tests with a real shell that marking a line's guards changes only their exit status."""

import fcntl
import random
import subprocess

import pytest

from engine.dispatch.commands.guards import CONDITION_STATUS, GUARD_STATUS, with_marked_guards


def shell(line):
    done = subprocess.run(["/bin/sh", "-c", line], capture_output=True, check=False)
    return done.returncode, done.stdout


@pytest.mark.parametrize(
    ("line", "status"),
    [
        ("test -x /absent && /absent", GUARD_STATUS),
        ('[ -d / ] && [ "$(date +%d)" = 99 ] && if true; then echo; fi', GUARD_STATUS),
        ("command -v absent >/dev/null 2>&1 && absent", GUARD_STATUS),
        ("cd / && /usr/bin/test -e absent && absent", GUARD_STATUS),
        ("test -d / && false", 1),
        ("test -x /absent && true; false", 1),
        ("test -x /absent", 1),
    ],
)
def test_only_a_guard_that_ends_the_line_has_the_special_status(line, status):
    assert shell(with_marked_guards({"run": line, "shell": "/bin/sh"})["run"])[0] == status


@pytest.mark.parametrize(
    ("line", "status"),
    [
        ("flock -n HELD true", CONDITION_STATUS),
        ("cd / && nice -n 5 /usr/bin/flock -xn HELD -c true >/dev/null 2>&1", CONDITION_STATUS),
        ("flock -w 0.01 HELD true", CONDITION_STATUS),
        ("flock -n -E 0 HELD false", 0),
        ("flock -n HELD.free false", 1),
        ("grep -q absent /dev/null && false", CONDITION_STATUS),
        ("! grep -q absent /dev/null && false", 1),
        ("echo a | awk 'NR==1 {print $1}' | grep -E '^(b|c)'", CONDITION_STATUS),
        ("echo a | grep a /absent", 2),
        ("false && echo a | grep a", 1),
        ("sh -c 'echo a | grep b'", 1),
    ],
)
def test_a_condition_has_its_own_status_only_in_a_conditional_command(line, status, tmp_path):
    options = {"run": line.replace("HELD", f"{tmp_path}/lock")}
    with (tmp_path / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert shell(with_marked_guards(options, is_conditional=True)["run"])[0] == status
    assert with_marked_guards(options) == options


def test_random_lines_do_the_same():
    rng = random.Random(1)
    parts = [
        *("test -d /", "[ -d /absent ]", "! test -d /", "test 'a && b' = c", "test a\\&\\& = b"),
        *(
            '[ "$(true && echo "a")" = a ]',
            '[ "$(echo "a && b")" = a ]',
            "[ `true && echo a` = a ]",
        ),
        *("echo one", "echo $?", "false", "{ echo two; }", "test -d / # comment"),
        *("grep -q a /dev/null", "grep -c 'a && b' /dev/null", "echo a | grep b"),
    ]
    for _ in range(150):
        line = "".join(
            rng.choice(parts) + rng.choice([" && ", "&&", " || ", "; ", "\n"]) for _ in range(3)
        )
        line += rng.choice(["echo end", "echo end | grep a"])
        status, output = shell(with_marked_guards({"run": line}, is_conditional=True)["run"])
        is_marked = status in (GUARD_STATUS, CONDITION_STATUS)
        assert (1 if is_marked else status, output) == shell(line), line
