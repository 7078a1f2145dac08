"""A machine in a folder, on which Debian's cron and a Chronos node run the same crontabs.

`python -m tests.kit.servers.cron` downloads the cron package. It is unpacked rather than installed,
because installing it would start a service that runs this machine's own crontabs.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta
from pathlib import Path

from engine.core.ids import new_request_id
from engine.core.system.processes import descendants
from tests.kit.cluster import PATIENCE_S, ROOT, Node, free_ports, wait_for
from tests.kit.programs import CACHE, require_program, require_root

TIMEZONE = "Europe/Berlin"
USERS = {
    "root": (0, "/root"),
    "alice": (4001, "/home/alice"),
    "backup": (4002, "/var/backups"),
    "first.last": (4003, "/home/first last"),
    "nobody": (65534, "/nonexistent"),
}
"""The ID and home directory of each user. As on Debian, `/nonexistent` does not exist."""

OBSERVE = "/opt/observe"
"""A program that records what it observes, under the label that is its argument."""
_OBSERVE_SCRIPT = """#!/bin/sh
PATH=/usr/bin
record=$(mktemp -d "/srv/records/$1.XXXXXX")
cp /proc/$PPID/cmdline /proc/$$/environ /proc/self/status "$record"
pwd -P > "$record/directory"
cat > "$record/input"
"""
_SYSTEM_FILES = {
    "etc/passwd": "".join(
        f"{name}:x:{uid}:{uid}::{home}:/usr/sbin/nologin\n" for name, (uid, home) in USERS.items()
    ),
    "etc/shadow": "".join(f"{name}:*:19000:0:99999:7:::\n" for name in USERS),
    "etc/group": "".join(f"{name}:x:{uid}:\n" for name, (uid, _) in USERS.items())
    + "staff:x:4100:alice,backup\nadm:x:4101:alice,root\n",
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/pam.d/common-auth": "auth required pam_unix.so\n",
    "etc/pam.d/common-account": "account required pam_unix.so\n",
    "etc/pam.d/common-session-noninteractive": "session required pam_unix.so\n",
    "etc/security/limits.conf": "",
    "etc/security/pam_env.conf": "",
    "etc/chronos.json": '{"dispatcher": {"commands": {"modes": ["host"], "users": ["*"]}}}',
}


def package() -> Path:
    """Return the folder with the files of Debian's cron package, downloading it if needed."""
    folder = CACHE / "debian-cron"
    apt = require_program("apt-get", "apt")
    if not folder.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as temporary:
            download = [apt, "download", "-qq", "cron"]
            if subprocess.run(download, cwd=temporary, check=False).returncode:
                subprocess.run([apt, "update", "-qq"], check=True)  # the lists may be missing
                subprocess.run(download, cwd=temporary, check=True)
            (archive,) = Path(temporary).glob("*.deb")
            subprocess.run(["dpkg-deb", "--extract", archive, f"{temporary}/files"], check=True)
            Path(temporary, "files").rename(folder)
    return folder


class Machine:
    """A root directory with its own users, `/etc` and `/var`, and the host's `/usr`, read-only."""

    def __init__(self, root: Path):
        require_root()
        self.root = root
        for path, text in _SYSTEM_FILES.items():
            self.write(path, text)
        self.write(OBSERVE, _OBSERVE_SCRIPT, mode=0o755)
        self.write("etc/pam.d/cron", (package() / "etc/pam.d/cron").read_text())
        shutil.copy(package() / "usr/sbin/cron", root / "opt/cron")
        homes = [home for _, home in USERS.values() if home != "/nonexistent"]
        for folder in (*homes, "/run", "/tmp", "/srv/records", "/var/spool/cron/crontabs"):
            self.path(folder).mkdir(parents=True, exist_ok=True)
        for folder in ("/tmp", "/srv/records"):
            self.path(folder).chmod(0o1777)
        links = {name: f"/usr/{name}" for name in ("bin", "sbin", "lib", "lib64")}
        links |= {"var/run": "/run", "etc/localtime": f"/usr/share/zoneinfo/{TIMEZONE}"}
        for name, target in links.items():
            self.path(name).symlink_to(target)

    def path(self, path: str) -> Path:
        """Return the location of one of the machine's files on the host."""
        return self.root / path.lstrip("/")

    def write(self, path: str, text: str, mode: int = 0o644, owner: str = "root") -> None:
        file = self.path(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(text.encode())
        shutil.chown(file, USERS[owner][0])
        file.chmod(mode)

    def run_cron(self, minute: datetime) -> None:
        """Let cron run the commands that are due in one minute of local time, and wait for them.

        Its clock stands still just before that minute until it has started, and then in it.
        """
        with self.cron(minute) as process:
            wait_for(lambda: any(self.path("srv/records").iterdir()), what="a first command")
            wait_for(lambda: _is_cron_idle(process), what="the end of cron's commands")

    @contextmanager
    def cron(self, minute: datetime) -> Iterator[subprocess.Popen[bytes]]:
        """Start cron, and let one minute begin. Its mails are written to `/tmp/mail.*`."""
        library = require_program("/usr/lib/*/faketime/libfaketime.so.1", "faketime")
        variables = {
            "LD_PRELOAD": library,
            "FAKETIME_TIMESTAMP_FILE": "/run/clock",
            "FAKETIME_NO_CACHE": "1",
        }
        options = [word for variable in variables.items() for word in ("--setenv", *variable)]
        self.write("opt/sendmail", '#!/bin/sh\ncat > "$(mktemp /tmp/mail.XXXXXX)"\n', mode=0o755)
        options += ["--tmpfs", "/usr/sbin", "--symlink", "/opt/sendmail", "/usr/sbin/sendmail"]
        self._set_clock(minute - timedelta(seconds=1))
        command = self._isolated(*options, "--unshare-net", "--as-pid-1", "/opt/cron", "-f")
        # A shell that starts the tests in the background makes them ignore some signals.
        command = ["env", "--default-signal", *command]
        with subprocess.Popen(command, env={}, umask=0o022) as process:
            try:
                wait_for(lambda: _is_cron_idle(process), what="cron has started")
                self._set_clock(minute)
                yield process
            finally:
                process.kill()

    def boot(self) -> None:
        self.path("run/crond.reboot").unlink(missing_ok=True)
        self.write("run/boot_id", new_request_id())

    @contextmanager
    def worker(self, node: Node) -> Iterator[None]:
        """Run the worker of the host `web1`, and then kill it."""
        boot = ("--ro-bind", str(self.path("run/boot_id")), "/proc/sys/kernel/random/boot_id")
        command = self._python("app.cli.serve", "worker", "--node", node.url, mounts=boot)
        command += ["--data-dir", "/var/lib/worker", "--config", "/etc/chronos.json"]

        def starts():
            return [each["since"] for each in node.request("GET", "/api/v1/workers")["workers"]]

        before = starts()
        with subprocess.Popen([*command, "--labels", "host=web1"], env={}) as process:
            try:
                wait_for(lambda: starts() != before, what="the worker's registration")
                yield
            finally:
                process.kill()

    @contextmanager
    def node(self) -> Iterator[Node]:
        """Run a node as root, with commands enabled for all users."""
        http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
        node = Node("n1", self.path("var/lib/chronos"), http, raft)
        node.data_dir.mkdir(parents=True)
        command = self._python("app.cli.serve", "--http", http, "--raft", raft)
        command += ["--data-dir", "/var/lib/chronos", "--config", "/etc/chronos.json"]
        with (node.data_dir / "node.log").open("wb") as log:
            # Commands must inherit neither the node's variables nor its umask.
            node.process = process = subprocess.Popen(
                command, stdout=log, stderr=log, env={"NODE_ONLY": "1"}, umask=0o077
            )
        try:
            wait_for(lambda: node.healthy() or process.poll() is not None, what="the node's start")
            assert process.poll() is None, node.log()
            yield node
        finally:
            node.stop()

    def chronosctl(self, node: Node, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = self._python("app.cli.main", "--url", node.url, *arguments)
        return subprocess.run(
            command, env={}, capture_output=True, text=True, timeout=PATIENCE_S, check=False
        )

    def take_observations(self) -> dict[str, list[dict[str, object]]]:
        """Return and delete what `OBSERVE` has recorded: for each label, one entry per run."""
        observations: dict[str, list[dict[str, object]]] = {}
        for record in self.path("srv/records").iterdir():
            observations.setdefault(record.stem, []).append(_read_record(record))
            shutil.rmtree(record)
        return observations

    def _set_clock(self, time: datetime) -> None:
        self.write("run/clock.new", f"{time:%Y-%m-%d %H:%M:%S}\n")
        self.path("run/clock.new").replace(self.path("run/clock"))

    def _python(self, *arguments: str, mounts: tuple[str, ...] = ()) -> list[str]:
        folders = sorted({str(ROOT), sys.prefix, sys.base_prefix})
        mounts += tuple(word for folder in folders for word in ("--ro-bind", folder, folder))
        return self._isolated(*mounts, "--chdir", str(ROOT), sys.executable, "-m", *arguments)

    def _isolated(self, *arguments: str) -> list[str]:
        """Return a command that runs in this root. No process of it outlives bubblewrap."""
        return [
            require_program("bwrap", "bubblewrap"),
            *("--bind", str(self.root), "/", "--ro-bind", "/usr", "/usr"),
            *("--proc", "/proc", "--dev", "/dev", "--cap-add", "ALL"),
            *("--unshare-pid", "--die-with-parent", *arguments),
        ]


def _is_cron_idle(bubblewrap: subprocess.Popen[bytes]) -> bool:
    """Return whether cron has no children and sleeps, which it does only between minutes."""
    assert bubblewrap.poll() is None, "cron has exited"
    pids = list(descendants(bubblewrap.pid))
    is_asleep = len(pids) == 1 and "(cron) S" in Path(f"/proc/{pids[0]}/stat").read_text()
    return is_asleep and not descendants(pids[0])


def _read_record(record: Path) -> dict[str, object]:
    """Return one run's observations by name. The name of a variable starts with `$`."""
    files = {file.name: file.read_bytes().decode() for file in record.iterdir()}
    status = dict(line.split(":", 1) for line in files["status"].splitlines())
    variables = (entry.partition("=") for entry in files["environ"].split("\0")[:-1])
    *shell, command = files["cmdline"].split("\0")[:-1]
    return {
        "user": status["Uid"].split(),
        "group": status["Gid"].split(),
        "groups": sorted({*status["Gid"].split(), *status["Groups"].split()}),
        "umask": status["Umask"].strip(),
        # Signals 32 and 33 are glibc's own. Any ancestor that used posix_spawn left them ignored.
        "signal": {name: int(status[name], 16) & ~(0b11 << 31) for name in ("SigIgn", "SigBlk")},
        "directory": files["directory"].removesuffix("\n"),
        "shell": shell,
        "command": command,
        "input": files["input"],
        **{f"${name}": value for name, _, value in variables},
    }


if __name__ == "__main__":
    package()
