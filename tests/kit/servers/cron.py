"""A machine in a folder, on which Debian's cron and a Chronos node run the same crontabs.

`python -m tests.kit.servers.cron` downloads the cron package. It is never installed on the host,
because that would start a service that runs this machine's own crontabs.
"""

from __future__ import annotations

import email
import email.policy
import getopt
import os
import re
import shutil
import signal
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
OBSERVE_SCRIPT = """#!/bin/sh
PATH=/usr/bin
record=$(mktemp -d "/srv/records/$1.XXXXXX")
cp /proc/$PPID/cmdline /proc/$$/environ /proc/self/status "$record"
pwd -P > "$record/directory"
cat > "$record/input"
"""
SENDMAIL_SCRIPT = """#!/bin/sh
PATH=/usr/bin
record=$(mktemp -d /srv/mails/XXXXXX)
printf '%s\\n' "$@" > "$record/arguments"
id -un > "$record/user"
cat > "$record/partial"
mv "$record/partial" "$record/message"
"""
"""A `sendmail` that only records. Like a real one, it accepts nothing if it is killed early."""
PAM_FILES = {
    "etc/pam.d/common-auth": "auth required pam_unix.so\n",
    "etc/pam.d/common-account": "account required pam_unix.so\n",
    "etc/pam.d/common-session-noninteractive": "session required pam_unix.so\n",
    "etc/security/limits.conf": "",
    "etc/security/pam_env.conf": "",
}
_CRONIE_PAM = "auth required pam_env.so\n" + "".join(
    f"{kind} required pam_unix.so\n" for kind in ("auth", "account", "session")
)
_MAIL_OPTIONS = (
    *("--tmpfs", "/usr/sbin", "--symlink", "/opt/sendmail", "/usr/sbin/sendmail"),
    *("--unshare-uts", "--hostname", "web1"),
)
_CRONTAB_GID = 4102
_SYSTEM_FILES = {
    "etc/passwd": "".join(
        f"{name}:x:{uid}:{uid}::{home}:/usr/sbin/nologin\n" for name, (uid, home) in USERS.items()
    ),
    "etc/shadow": "".join(f"{name}:*:19000:0:99999:7:::\n" for name in USERS),
    "etc/group": "".join(f"{name}:x:{uid}:\n" for name, (uid, _) in USERS.items())
    + "staff:x:4100:alice,backup\nadm:x:4101:alice,root\n"
    + f"crontab:x:{_CRONTAB_GID}:\n",
    "etc/hosts": "127.0.0.1 localhost\n",
    **PAM_FILES,
    "etc/chronos.json": '{"dispatcher": {"commands": {"modes": ["host"], "users": ["*"]}}}',
}


def archives() -> Path:
    """Return the folder with the `.deb` files of Debian's cron, downloading them if needed."""
    folder = CACHE / "debian-cron-archives"
    apt = require_program("apt-get", "apt")
    if not folder.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as temporary:
            files = Path(temporary, "files")
            files.mkdir()
            download = [apt, "download", "-qq", "cron", "cron-daemon-common"]
            if subprocess.run(download, cwd=files, check=False).returncode:
                subprocess.run([apt, "update", "-qq"], check=True)  # the lists may be missing
                subprocess.run(download, cwd=files, check=True)
            files.rename(folder)
    return folder


def package() -> Path:
    """Return the folder with the unpacked files of Debian's cron package."""
    folder = CACHE / "debian-cron"
    (archive,) = archives().glob("cron_*.deb")
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=CACHE) as temporary:
            subprocess.run(["dpkg-deb", "--extract", archive, f"{temporary}/files"], check=True)
            Path(temporary, "files").rename(folder)
    return folder


def spool(*, is_cronie: bool) -> str:
    return "var/spool/cron" if is_cronie else "var/spool/cron/crontabs"


class Machine:
    """A root directory with its own users, `/etc` and `/var`, and the host's `/usr`, read-only.

    It has Debian's cron, unless `cronie` names a folder with cronie's `crond` and `crontab`.
    """

    def __init__(self, root: Path, cronie: Path | None = None):
        require_root()
        self.root, self.is_cronie = root, cronie is not None
        for path, text in _SYSTEM_FILES.items():
            self.write(path, text)
        self.write(OBSERVE, OBSERVE_SCRIPT, mode=0o755)
        self.write("opt/sendmail", SENDMAIL_SCRIPT, mode=0o755)
        if cronie:
            self.write("etc/pam.d/crond", _CRONIE_PAM)
            daemon, crontab = cronie / "crond", cronie / "crontab"
        else:
            self.write("etc/pam.d/cron", (package() / "etc/pam.d/cron").read_text())
            daemon, crontab = package() / "usr/sbin/cron", package() / "usr/bin/crontab"
        shutil.copy(daemon, root / "opt/cron")
        shutil.copy(crontab, root / "opt/crontab")
        homes = [home for _, home in USERS.values() if home != "/nonexistent"]
        shared = ("/tmp", "/srv/records", "/srv/mails")
        for folder in (*homes, *shared, "/run", spool(is_cronie=self.is_cronie)):
            self.path(folder).mkdir(parents=True, exist_ok=True)
        for folder in shared:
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
            self.wait_for_commands(process)

    def wait_for_commands(self, cron: subprocess.Popen[bytes]) -> None:
        wait_for(lambda: any(self.path("srv/records").iterdir()), what="a first command")
        wait_for(lambda: _is_cron_idle(cron), what="the end of cron's commands")

    def begin_minute(self, cron: subprocess.Popen[bytes], minute: datetime) -> None:
        """Move the clock of an idle cron, and interrupt its sleep."""
        self._set_clock(minute)
        for pid in descendants(cron.pid):
            os.kill(pid, signal.SIGHUP)

    def install_crontab(self, user: str, *, by_root: bool) -> bool:
        """Return whether `crontab` installs a file for a user, when run by that user or by root."""
        uid, folder = USERS[user][0], self.path(spool(is_cronie=self.is_cronie))
        shutil.chown(folder, group=_CRONTAB_GID)
        folder.chmod(0o1730)
        # Bubblewrap ignores the program's setuid or setgid bit, so setpriv has to stand in for it.
        ids: tuple[str | int, ...] = ("--ruid", uid, "--regid", uid)
        if not self.is_cronie:
            ids = ("--reuid", uid, "--rgid", uid, "--egid", _CRONTAB_GID)
        as_user = ("/usr/bin/setpriv", *map(str, ids), "--clear-groups", "/opt/crontab")
        command = self._isolated(*(("/opt/crontab", "-u", user) if by_root else as_user), "-")
        result = subprocess.run(command, input=b"# empty\n", capture_output=True, check=False)
        is_installed = (folder / user).exists()
        assert is_installed or re.search(rb"not allowed|cannot use", result.stderr), result.stderr
        (folder / user).unlink(missing_ok=True)
        return is_installed

    @contextmanager
    def cron(self, minute: datetime) -> Iterator[subprocess.Popen[bytes]]:
        """Start cron, and let one minute begin."""
        library = require_program("/usr/lib/*/faketime/libfaketime.so.1", "faketime")
        self._set_preloaded_library(library)
        variables = {
            "LD_PRELOAD": "/run/preloaded.so",
            "FAKETIME_TIMESTAMP_FILE": "/run/clock",
            "FAKETIME_NO_CACHE": "1",
            "NO_FAKE_STAT": "1",
        }
        options = [word for variable in variables.items() for word in ("--setenv", *variable)]
        options += _MAIL_OPTIONS
        self._set_clock(minute - timedelta(seconds=1))
        command = self._isolated(*options, "--unshare-net", "--as-pid-1", "/opt/cron", "-f")
        # A shell that starts the tests in the background makes them ignore some signals.
        command = ["env", "--default-signal", *command]
        with subprocess.Popen(command, env={}, umask=0o022) as process:
            try:
                wait_for(lambda: _is_cron_idle(process), what="cron has started")
                # Cron passes LD_PRELOAD on to sendmail, and faketime fails there as another user.
                self._set_preloaded_library(require_program("/usr/lib/*/libm.so.6", "libc6"))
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
        mounts = (*boot, *_MAIL_OPTIONS)
        command = self._python("app.cli.serve", "worker", "--node", node.url, mounts=mounts)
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
            observations.setdefault(record.stem, []).append(read_record(record))
            shutil.rmtree(record)
        return observations

    def mails(self) -> list[dict[str, object]]:
        """Return the mails that the machine's `sendmail` has accepted."""
        return [read_mail(file.parent) for file in self.path("srv/mails").glob("*/message")]

    def _set_preloaded_library(self, library: str) -> None:
        self.path("run/preloaded.so").unlink(missing_ok=True)
        self.path("run/preloaded.so").symlink_to(library)

    def _set_clock(self, time: datetime) -> None:
        self.write("run/clock.new", f"{time:%Y-%m-%d %H:%M:%S}\n")
        self.path("run/clock.new").replace(self.path("run/clock"))

    def _python(self, *arguments: str, mounts: tuple[str, ...] = ()) -> list[str]:
        folders = sorted({str(ROOT), sys.prefix, sys.base_prefix})
        binds = [word for folder in folders for word in ("--ro-bind", folder, folder)]
        python = ("--chdir", str(ROOT), sys.executable, "-m", *arguments)
        return self._isolated(*binds, *mounts, *python)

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


def read_record(record: Path) -> dict[str, object]:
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


def read_mail(record: Path) -> dict[str, object]:
    """Return what `SENDMAIL_SCRIPT` has recorded about one mail."""
    message = email.message_from_bytes(
        (record / "message").read_bytes(), policy=email.policy.default
    )
    headers = dict(message.raw_items())
    pairs, names = getopt.getopt((record / "arguments").read_text().splitlines(), "B:F:f:io:t")
    options = dict(pairs)
    recipients = headers["To"] if "-t" in options else ",".join(names)
    body = message.get_payload(decode=True)
    assert isinstance(body, bytes)
    return {
        "user": (record / "user").read_text().strip(),
        "recipients": recipients.replace(",", " ").split(),
        "sender": options.get("-f"),
        "from": headers["From"],
        "subject": str(message["Subject"]),
        "body": body.decode(),
    }


if __name__ == "__main__":
    package()
