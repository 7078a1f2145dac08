"""Which failures end a command in the default shell."""

import shutil
import subprocess

import pytest

from engine.dispatch.commands.shells import remote_shell
from engine.model.targets.shell_command import Line


@pytest.mark.parametrize("shell", ["busybox", "dash"])
def test_a_machine_without_bash_uses_pipefail_if_its_shell_has_it(shell, tmp_path):
    if (program := shutil.which(shell)) is None:
        pytest.skip(f"{shell} is not installed")
    (sh := tmp_path / "sh").symlink_to(program)
    has_pipefail = subprocess.call([sh, "-o", "pipefail", "-c", ":"]) == 0
    words = remote_shell(Line(run="true"))
    start = [word.replace("/bash", "/absent").replace("/bin/sh", str(sh)) for word in words]
    script = "echo a; false | true; echo b; false; echo c"
    ran = subprocess.run([*start, "-c", script], capture_output=True, check=False)
    assert ran.stdout == (b"a\n" if has_pipefail else b"a\nb\n")
    assert (ran.returncode, ran.stderr) == (1, b"")
