"""Machines that boot a real systemd, each in a container of its own.

They borrow this machine's `/usr`, which they cannot change, and share a private loopback network.
"""

import os
import secrets
import shutil
import signal
import subprocess
import sys
import sysconfig
from contextlib import ExitStack, contextmanager, suppress
from importlib.util import cache_from_source
from pathlib import Path

from engine.core.version import VERSION
from tests.kit.cluster import PATIENCE_S, ROOT, wait_for
from tests.kit.installation import uv
from tests.kit.programs import require_program, require_root

PYTHON_HOME = "/opt/python"
"""The path at which a machine mounts the Python installation that runs the tests."""
LIBRARIES = "/opt/libraries"
WHEELS = "/opt/wheels"
PIP_OPTIONS = ("PIP_NO_INDEX=1", "PIP_NO_DEPS=1")
"""A machine has no network, so pip installs only Chronos. The libraries are there already."""
ENVIRONMENT = ("HOME=/root", "PATH=/opt/chronos/bin:/usr/sbin:/usr/bin", *PIP_OPTIONS)
REBOOT_STATUS = 133
FOLDERS = ("usr", "etc/systemd/system", "etc/default", "var/lib", "var/log/journal", "var/tmp")
CGROUP_TREES = [
    tree
    for tree in map(Path("/sys/fs/cgroup").joinpath, ("", "systemd", "unified"))
    if (tree / "cgroup.procs").exists()
]


class Machine:
    """A machine whose files are in `root`. `binds` has the folders that it shares with others.

    With `usr_overlay`, the machine can write to `/usr`, and its changes are stored in that folder.
    """

    def __init__(self, name, root, network_pid, binds, usr_overlay=None):
        self.name, self.root = name, root
        self._id = secrets.token_hex(16)
        self._cgroups = [tree / f"chronos-test-{self._id}" for tree in CGROUP_TREES]
        self._process = None
        self._options = [
            *(f"--directory={root}", f"--machine={self._id}", f"--hostname={name}"),
            *("--quiet", "--boot", "--register=no", "--keep-unit", "--console=read-only"),
            *("--link-journal=no", "--resolv-conf=off", "--timezone=off"),
            f"--overlay=/usr:{usr_overlay}:/usr" if usr_overlay else "--bind-ro=/usr",
            f"--bind-ro={Path(sys.base_prefix).resolve()}:{PYTHON_HOME}",
            f"--network-namespace-path=/proc/{network_pid}/ns/net",
            *(f"--bind={source}:{path}" for path, source in binds.items()),
        ]
        self._create_files()

    def _create_files(self):
        etc = self.root / "etc"
        for folder in (*FOLDERS, "root", "home", "mnt", "opt", "srv", "tmp"):
            (self.root / folder).mkdir(parents=True)
        for folder in ("bin", "sbin", "lib", "lib64"):
            (self.root / folder).symlink_to(f"usr/{folder}")
        for name in ("os-release", "login.defs", "nsswitch.conf", "ld.so.cache"):
            shutil.copy(f"/etc/{name}", etc)
        shutil.copytree("/etc/alternatives", etc / "alternatives", symlinks=True)
        for name in ("passwd", "group"):
            shutil.copy(f"/usr/share/base-passwd/{name}.master", etc / name)
        (etc / "hosts").write_text(f"127.0.0.1 localhost {self.name}\n")
        (etc / "localtime").symlink_to("/usr/share/zoneinfo/UTC")
        (etc / "systemd/system/default.target").symlink_to("/lib/systemd/system/multi-user.target")
        # With an ID, this is no first boot, so systemd does not enable the services in /usr.
        (etc / "machine-id").write_text(f"{self._id}\n")

    def boot(self):
        # With --keep-unit, systemd takes over its control group, so it needs one of its own.
        for cgroup in self._cgroups:
            cgroup.mkdir()
        enter = "".join(f"echo $$ > {cgroup}/cgroup.procs; " for cgroup in self._cgroups)
        self._process = subprocess.Popen(
            ["sh", "-ec", f'{enter}exec systemd-nspawn "$@"', "sh", *self._options],
            env=os.environ | {"SYSTEMD_NSPAWN_LOCK": "0"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
        )
        wait_for(self._init_pid, what=f"{self.name} starts systemd")
        wait_for(lambda: self.run("systemctl is-active multi-user.target").returncode == 0)

    def _init_pid(self):
        """Return the container's first process, once that is systemd and has its own root."""
        assert self._process.poll() is None, f"systemd-nspawn has ended for {self.name}"
        pid = self._process.pid
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            with suppress(OSError):
                if Path(f"/proc/{child}/root/etc/machine-id").read_text().strip() == self._id:
                    return int(child)
        return None

    def run(self, script, stdin=""):
        """Run a shell script as root. The result's `stdout` includes standard error."""
        enter = ["nsenter", f"--target={self._init_pid()}", "--all", "--root", "--wd"]
        return subprocess.run(
            [*enter, "env", "-i", *ENVIRONMENT, "sh", "-ec", script],
            input=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )

    def output(self, script, stdin=""):
        """Return the output of a shell script, which must succeed."""
        result = self.run(script, stdin)
        assert result.returncode == 0, result.stdout + self.run("journalctl -n 40").stdout
        return result.stdout

    def install(self, wheel):
        """Install a wheel in /opt/chronos, with the libraries that all machines share."""
        target, copy = self.root / "opt/chronos", wheel.with_suffix(".installed")
        if copy.exists():  # much faster than pip
            shutil.copytree(copy, target, symlinks=True)
            return
        self.output(f"""
            {PYTHON_HOME}/bin/python{sysconfig.get_python_version()} -m venv /opt/chronos
            echo {LIBRARIES} > "$(echo /opt/chronos/lib/*/site-packages)/libraries.pth"
            /opt/chronos/bin/pip install {WHEELS}/{wheel.name}
        """)
        shutil.copytree(target, copy, symlinks=True)

    def reboot(self):
        self.run("systemctl reboot")
        assert self._process.wait(PATIENCE_S) == REBOOT_STATUS
        self.power_off()
        self.boot()

    def power_off(self):
        """End all of the machine's processes at once."""
        if self._process:
            if self._process.poll() is None and (pid := self._init_pid()):
                os.kill(pid, signal.SIGKILL)
            else:
                self._process.terminate()
            self._process.wait()
        for cgroup in self._cgroups:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                os.rmdir(folder)


def require_containers():
    require_root()
    require_program("systemd-nspawn", "systemd-container")
    require_program("ip", "iproute2")
    require_program("/usr/lib/python3*/ensurepip", "python3-venv")


def install_libraries(folder):
    """Install the locked dependencies of a node for the machines' Python."""
    requirements = folder / "requirements.txt"
    shape = ("--frozen", "--no-dev", "--no-emit-project", "--no-hashes", "--extra", "node")
    uv("export", "--project", ROOT, *shape, "--output-file", requirements)
    uv(
        "pip",
        "install",
        "--python",
        sys.executable,
        "--target",
        folder,
        "--no-deps",
        "-r",
        requirements,
    )
    _copy_bytecode(folder)


def _copy_bytecode(folder):
    """Copy the libraries' bytecode from this environment, which has the same locked versions.

    A service may not write bytecode, and would compile the libraries at every start.
    """
    installed = Path(sysconfig.get_path("purelib"))
    for source in folder.rglob("*.py"):
        original = installed / source.relative_to(folder)
        if Path(cache_from_source(original)).exists():
            if not source.samefile(original):  # bytecode is valid for one modification time
                source.unlink()  # it may be a link into uv's cache
                shutil.copy2(original, source)
            (source.parent / "__pycache__").mkdir(exist_ok=True)
            shutil.copyfile(cache_from_source(original), cache_from_source(source))


def prepare_installation(folder, source=ROOT):
    """Build a checkout in `folder`. Return the folders that machines must share, and the wheel."""
    binds = {LIBRARIES: folder / "libraries", WHEELS: folder / "wheels"}
    for shared in binds.values():
        shared.mkdir(parents=True)
        shared.chmod(0o755)
    install_libraries(binds[LIBRARIES])
    uv("build", "--wheel", "--out-dir", binds[WHEELS], source)
    return binds, next(binds[WHEELS].glob(f"*-{VERSION}-*.whl"))


@contextmanager
def machines(folder, binds):
    """Yield a function that boots a machine with a given name, and power all off afterwards."""
    script = "ip link set lo up && echo && exec cat"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with (
        subprocess.Popen(["unshare", "--net", "sh", "-c", script], **pipes) as network,
        ExitStack() as stack,
    ):
        assert network.stdout.readline(), "the private network could not be created"

        def boot(name, usr_overlay=None):
            machine = Machine(name, folder / name, network.pid, binds, usr_overlay)
            stack.callback(machine.power_off)
            machine.boot()
            return machine

        yield boot
