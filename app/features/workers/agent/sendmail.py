"""Mails the output of a command with the machine's sendmail, in the form that cron gives it."""

from __future__ import annotations

import os
import re
import socket
import subprocess
import tempfile
from typing import Any, Final

import structlog

from engine.dispatch.commands import CommandSettings, Order, Ran
from engine.dispatch.commands.launch import PATH, Account, Refused, account_of
from engine.logs.store import LogStore
from engine.model.targets.command import RECIPIENT_LIST, Command

log = structlog.get_logger(__name__)

SENDMAIL: Final = "/usr/sbin/sendmail"
BODY_BYTES_MAX: Final = 5 << 20
WAIT_S: Final = 5.0
"""How long the worker waits for the exit status of sendmail, which may continue afterwards."""


def mail_output(order: Order, ran: Ran, logs: LogStore | None) -> None:
    """Mail what a command has printed, as the command's user. This blocks, and logs its errors."""
    command = order.command
    is_wanted = command.sendmail_on == "output" or ran.exit_status != 0
    if not (is_wanted and os.access(SENDMAIL, os.X_OK)):
        return
    recipients = command.sendmail.replace(",", " ").split()
    try:
        # The command has run, so the worker allows its user.
        account = account_of(command.user, CommandSettings(users=("*",)))
        with tempfile.TemporaryFile() as mail:
            mail.write(_header(order, command, account) + _body(order, ran, logs))
            mail.seek(0)
            process = subprocess.Popen(
                [SENDMAIL, "-FCronDaemon", "-i", "-B8BITMIME", "-oem", *recipients],
                stdin=mail,
                stdout=subprocess.DEVNULL,
                env={"PATH": PATH, "HOME": account.home, "LOGNAME": account.name},
                cwd="/",
                **_identity(account),
            )
        if status := process.wait(WAIT_S):
            log.warning("sendmail refused a run's output", run=order.execution_id, status=status)
    except subprocess.TimeoutExpired:
        log.warning("sendmail is slow to accept a run's output", run=order.execution_id)
    except (OSError, Refused) as error:
        log.warning("a run's output was not mailed", run=order.execution_id, reason=str(error))


def _identity(account: Account) -> dict[str, Any]:
    if not account.is_other_user:
        return {}
    groups = os.getgrouplist(account.name, account.gid)
    return {"user": account.uid, "group": account.gid, "extra_groups": groups}


def _header(order: Order, command: Command, account: Account) -> bytes:
    """Return the header. Its subject is that of cron, so that users' filters keep working."""
    sender = command.env.get("MAILFROM", "")
    line = " ".join(order.written_command.splitlines())[:900]
    content_type = command.env.get("CONTENT_TYPE") or "text/plain; charset=UTF-8"
    encoding = command.env.get("CONTENT_TRANSFER_ENCODING") or "8bit"
    fields = {
        "From": sender if re.fullmatch(RECIPIENT_LIST, sender) else "root (Cron Daemon)",
        "To": command.sendmail,
        "Subject": f"Cron <{account.name}@{socket.gethostname()}> {line}",
        "MIME-Version": "1.0",
        "Content-Type": " ".join(content_type.split()),
        "Content-Transfer-Encoding": " ".join(encoding.split()),
        "Auto-Submitted": "auto-generated",
        "X-Chronos-Run": order.execution_id,
    }
    return "".join(f"{name}: {value}\n" for name, value in fields.items()).encode() + b"\n"


def _body(order: Order, ran: Ran, logs: LogStore | None) -> bytes:
    """Return the log, or the run's excerpt of it if the log is missing or too large to mail."""
    reader = logs.open(order.log_id) if logs and ran.written <= BODY_BYTES_MAX else None
    if reader is None:
        return ran.output.encode()
    with reader:
        return b"".join(reader.read(0, 2 * BODY_BYTES_MAX))
