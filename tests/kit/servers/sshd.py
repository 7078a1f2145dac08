"""An OpenSSH server with its own accounts. The host's accounts are not used or changed."""

from __future__ import annotations

import os
import signal
import subprocess
from pathlib import Path

from engine.core.system.processes import descendants, send
from tests.kit.cluster import free_ports
from tests.kit.programs import require_program
from tests.kit.servers import Server

KINDS = ("ed25519", "ecdsa")
SETTINGS = """
Port {port}
ListenAddress 127.0.0.1
HostKey {folder}/host_ed25519
HostKey {folder}/host_ecdsa
AuthorizedKeysFile {folder}/authorized_keys
PidFile none
StrictModes no
UsePAM yes
PermitRootLogin yes
MaxStartups 100
KbdInteractiveAuthentication no
{lines}
Match User bob
  PasswordAuthentication no
  KbdInteractiveAuthentication yes
"""
PAM = "{kind} required {library} passdb={folder}/passwords\n"


class Sshd(Server):
    """An SSH server whose child processes stop with it, as if its host had gone down."""

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        if self._process is not None:
            send(descendants(self._process.pid), how)
        super().stop(how)

    def fingerprint(self, kind: str = "ed25519") -> str:
        """Return the fingerprint of the host key of the given type."""
        command: list[str | Path] = ["ssh-keygen", "-lf", self.folder / f"host_{kind}.pub"]
        return subprocess.check_output(command, text=True).split()[1]


def sshd(folder: Path, password: str, *lines: str) -> Sshd:
    """Return an SSH server that is not started yet.

    `ann` uses password authentication, and `bob` uses keyboard-interactive authentication with the
    same password. Both map to the user who runs the test, with `folder` as their home directory.
    `lines` are added to `sshd_config`.
    """
    (port,) = free_ports(1)
    program = require_program("sshd", "openssh-server")
    module = require_program("/usr/lib/*/pam_wrapper/pam_matrix.so", "libpam-wrapper")
    require_program("/usr/lib/*/libnss_wrapper.so", "libnss-wrapper")
    folder.mkdir(parents=True, exist_ok=True)
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)  # normally created by the system service
    for kind in KINDS:
        key: list[str | Path] = [
            "ssh-keygen",
            "-q",
            "-t",
            kind,
            "-N",
            "",
            "-f",
            folder / f"host_{kind}",
        ]
        subprocess.run(key, check=True)
    settings = SETTINGS.format(port=port, folder=folder, lines="\n".join(lines))
    (folder / "sshd_config").write_text(settings)
    users = ("ann", "bob")
    account = f"x:{os.getuid()}:{os.getgid()}::{folder}:/bin/sh"
    accounts = [
        *(f"{user}:{account}" for user in users),
        "sshd:x:65534:65534::/run/sshd:/bin/false",
    ]
    (folder / "passwd").write_text("\n".join([*accounts, ""]))
    (folder / "passwords").write_text("".join(f"{user}:{password}:sshd\n" for user in users))
    services = folder / "pam"
    services.mkdir()
    for service in ("sshd", "other"):
        pam_lines = (
            PAM.format(kind=kind, library=module, folder=folder)
            for kind in ("auth", "account", "session")
        )
        (services / service).write_text("".join(pam_lines))
    libraries = Path(module).parent.parent
    environment = {
        "LD_PRELOAD": f"{libraries}/libnss_wrapper.so {libraries}/libpam_wrapper.so",
        "NSS_WRAPPER_PASSWD": str(folder / "passwd"),
        "NSS_WRAPPER_GROUP": "/etc/group",
        "PAM_WRAPPER": "1",
        "PAM_WRAPPER_KEEP_DIR": "1",
        "PAM_WRAPPER_SERVICE_DIR": str(services),
    }
    # Without -r, each connection loads pam_wrapper again, and they race for its temporary folder.
    command = [program, "-D", "-r", "-e", "-f", str(folder / "sshd_config")]
    return Sshd(command, port, folder, environment)
