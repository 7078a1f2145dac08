"""Tests with a real shell that marking a line's guards changes only their exit status."""

import random
import subprocess

import pytest

from engine.dispatch.commands.guards import GUARD_STATUS, with_marked_guards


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
    assert shell(with_marked_guards({"run": line})["run"])[0] == status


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
    ]
    for _ in range(150):
        line = "".join(
            rng.choice(parts) + rng.choice([" && ", "&&", " || ", "; ", "\n"]) for _ in range(3)
        )
        status, output = shell(with_marked_guards({"run": f"{line}echo end"})["run"])
        assert (1 if status == GUARD_STATUS else status, output) == shell(f"{line}echo end"), line
