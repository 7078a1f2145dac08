"""Which failures end a command in the default shell."""

import shutil
import subprocess

import pytest

from engine.dispatch.commands.shells import remote_shell
from engine.model.targets.shell_command import Line
from tests.kit.commands import run_line


@pytest.mark.parametrize(
    "lines",
    [
        "cd /absent && echo extracted",
        "cd / &&\n  cat absent \\\n  2>&1 >/dev/null && echo loaded  # it's quick",
        "if true; then cd /absent && echo a; fi",
        "for day in 1 2; do\n  cat /absent && echo $day\ndone",
        "cd /absent && cat <<EOF\nit's\nEOF",
        "export TOKEN=$(false)",
        'cd / && export TOKEN="Bearer $(cat /absent)" && echo a',
        "readonly DAY=`false`",
    ],
)
async def test_a_failure_in_an_earlier_line_ends_the_command(lines):
    ran = await run_line(f"{lines}\necho published")
    assert (ran.exit_status, "published" in ran.output) == (1, False)


@pytest.mark.parametrize(
    ("lines", "output"),
    [
        ("[ -f /absent ] && rm /absent", ""),
        ("[[ -d / && -f /absent ]] && rm /absent", ""),
        ("is_due() { false; }; is_due && echo a", ""),
        ("if true; then  # a && b\n  echo c\nfi", "c\n"),
        ("(( 1 > 2 )) && echo a", ""),
        ('quiet=false; $quiet && echo a; "$quiet" && echo b', ""),
        ("echo a | grep b >/dev/null && echo found", ""),
        ("for try in 1 2; do sh -c 'exit 1' && break; done", ""),
        ("sh -c 'exit 1' && found=1", ""),
        ("sh -c 'exit 1' && echo a || echo b", "b\n"),
        ("sh -c 'exit 3' && echo a; echo $?", "3\n"),
        ("set +e; sh -c 'exit 1' && echo a", ""),
        ("if sh -c 'exit 1' && echo a; then echo b; fi", ""),
        ("cd / && for n in 1 2; do echo $n; done", "1\n2\n"),
        ("cd / && echo a & wait", "a\n"),
        ("for ((n = 0; n < 1 && 1; n++)); do echo $n; done", "0\n"),
        ("cat <<-'A B'\n\ta && b\n\tA B", "a && b\n"),
        ('echo \'a && b\nc\' "$(echo "d && e\n")" ${x:-f && g\n}', "a && b\nc d && e f && g\n"),
        ('echo "$(case a in a) echo "b && c\nd";; esac)"', "b && c\nd\n"),
        ("export A=\"$(echo 'b  c')\"; sh -c 'echo \"$A\"'", "b  c\n"),
    ],
)
async def test_guards_and_texts_keep_their_meaning(lines, output):
    assert (await run_line(f"{lines}\necho end")).output == f"{output}end\n"


async def test_a_chosen_shell_gets_the_command_as_it_is():
    assert (await run_line("cd /absent && true\ntrue", shell="/bin/sh")).exit_status == 0


@pytest.mark.parametrize(("shell", "status"), [("busybox", 1), ("dash", None)])
def test_a_machine_without_bash_uses_pipefail_if_its_shell_has_it(shell, status, tmp_path):
    if (program := shutil.which(shell)) is None:
        pytest.skip(f"{shell} is not installed")
    (tmp_path / "sh").symlink_to(program)
    words = remote_shell(Line(run="true"))
    start = [
        word.replace("/bash", "/absent").replace("/bin/sh", f"{tmp_path}/sh") for word in words
    ]
    ran = subprocess.run([*start, "-c", "echo a; false | true"], capture_output=True, check=False)
    assert (ran.stdout, ran.stderr) == (b"a\n", b"")
    assert status in (None, ran.returncode)
