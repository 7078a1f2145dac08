"""Which failures end a command in the default shell."""

import shutil
import subprocess

import pytest

from engine.dispatch.commands.shells import remote_shell
from engine.model.targets.shell_command import Line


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
