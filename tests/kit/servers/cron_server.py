"""A Debian server in a container, on which `dpkg` has installed cron and systemd runs it.

Its commands call `OBSERVE`, and its `sendmail` only records. Both records are read by minute.
"""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.kit.cluster import wait_for
from tests.kit.servers import cron, systemd

PACKAGES = "/opt/packages"
_FILES = {
    **cron.PAM_FILES,
    "etc/environment": "SITE=berlin\n",
    "etc/default/locale": "LANG=C.UTF-8\n",
    "var/lib/dpkg/status": "",
}
_PROGRAMS = {cron.OBSERVE: cron.OBSERVE_SCRIPT, "/usr/sbin/sendmail": cron.SENDMAIL_SCRIPT}
_SETUP = f"""
    pwconv
    useradd --uid 4001 --create-home --groups staff alice
    useradd --uid 4002 --create-home bob
    install -d -m 1777 /srv/records /srv/mails
    mkdir -p /var/lib/dpkg/info /var/lib/dpkg/updates
    rm -f /usr/sbin/policy-rc.d  # container images have one that starts no service
    dpkg --force-depends --install {PACKAGES}/cron-daemon-common_*.deb
    dpkg --force-depends --install {PACKAGES}/cron_*.deb
    systemctl is-active cron
"""


class CronServer:
    """The server `web1`, with the users alice and bob."""

    def __init__(self, machine: systemd.Machine):
        self.machine = machine
        self.has_chronos = False
        for path, text in _FILES.items():
            self.write(f"/{path}", text)
        for path, text in _PROGRAMS.items():
            self.write(path, text, mode=0o755)
        shutil.copytree(cron.archives(), machine.root / PACKAGES.lstrip("/"))
        machine.output(_SETUP)

    def write(self, path: str, text: str, mode: int = 0o644, owner: str = "root") -> None:
        self.machine.output(f"install -D -m {mode:o} -o {owner} /dev/stdin {path}", text)

    def install_package(self, name: str, version: int, files: dict[str, str]) -> None:
        """Build and install a package. Its files in `/etc` are configuration files."""
        control = f"Package: {name}\nVersion: {version}\nArchitecture: all\n"
        control += "Maintainer: Tests <tests@example.org>\nDescription: a package with cron files\n"
        conffiles = "".join(f"{path}\n" for path in files if path.startswith("/etc/"))
        contents = files | {"/DEBIAN/control": control, "/DEBIAN/conffiles": conffiles}
        archive = f"{PACKAGES}/{name}_{version}.deb"
        with tempfile.TemporaryDirectory() as folder:
            os.chmod(folder, 0o755)
            for path, text in contents.items():
                file = Path(folder + path)
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text)
                file.chmod(0o755 if text.startswith("#!") else 0o644)
            build = ["dpkg-deb", "-Znone", "--build", folder, f"{self.machine.root}{archive}"]
            subprocess.run(build, check=True, capture_output=True)
        self.machine.output(f"dpkg --install {archive}")

    def crontab(self, user: str, arguments: str, text: str = "", editor: str = ""):
        """Run `crontab` as a user, and return the completed process."""
        as_user = f"setpriv --reuid {user} --regid {user} --init-groups"
        return self.machine.run(f"EDITOR={shlex.quote(editor)} {as_user} crontab {arguments}", text)

    def install_crontab(self, user: str, text: str) -> None:
        result = self.crontab(user, "-", text)
        assert result.returncode == 0, result.stdout

    def edit_crontab(self, user: str, sed_script: str) -> None:
        # crontab sees an edit only if the file's time has changed by a whole second.
        result = self.crontab(user, "-e", editor=f"sleep 1; sed -i {shlex.quote(sed_script)}")
        assert "installing new crontab" in result.stdout, result.stdout

    def install_chronos(self, wheel: Path) -> None:
        """Install a node and a worker as services, and log in as the administrator."""
        self.machine.install(wheel)
        self.machine.output("chronos init --service --worker --users '*'")
        self.machine.output("chronosctl login --user admin < /var/lib/chronos/admin-password")
        self.has_chronos = True

    def query(self, arguments: str):
        """Return the JSON output of a `chronosctl` command, waiting for the node if needed."""
        script = f"chronosctl {arguments} -o json 2>/dev/null"
        return json.loads(wait_for(lambda: self.machine.run(script).stdout, what=script))

    def records(self, minute: int | None = None) -> list[Path]:
        """Return the records of the commands that have ended, of all minutes or of one."""
        return _complete_records(self.machine.root / "srv/records", "input", minute)

    def mails(self, minute: int | None = None) -> list[Path]:
        return _complete_records(self.machine.root / "srv/mails", "message", minute)


def minute_of(record: Path) -> int:
    """Return the minute since 1970 in which a record was begun."""
    return int(min(file.stat().st_mtime for file in record.iterdir()) // 60)


def _complete_records(folder: Path, last_file: str, minute: int | None) -> list[Path]:
    records = (file.parent for file in folder.glob(f"*/{last_file}"))
    return sorted(record for record in records if minute in (None, minute_of(record)))


@contextmanager
def cron_server(folder: Path, binds: dict[str, Path]) -> Iterator[CronServer]:
    """Boot a server with a network of its own, and power it off afterwards."""
    (folder / "usr").mkdir(parents=True)
    with systemd.machines(folder, binds) as boot:
        yield CronServer(boot("web1", usr_overlay=folder / "usr"))
