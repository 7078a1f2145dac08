"""The file `CHRONOS_OUTPUT`, to which a command on this machine appends `name=value` lines."""

from __future__ import annotations

import asyncio
import os
from contextlib import suppress
from typing import Final

from engine.core import limits
from engine.dispatch.commands.launch import Account, temporary_folder
from engine.dispatch.secrets.redactor import redact_data, redact_report, unmistakable_secrets
from engine.model.runs.report import NO_REPORT, OUTPUT_VARIABLE, AttemptReport

READ_BYTES: Final = 2 * limits.OUTPUT_FILE.maximum
"""More than the limit, so that a secret at the limit is still whole when it is redacted."""
NO_FILE: Final = "/dev/full"
"""Stands in for a file that cannot be created, so that writing a value fails."""


class OutputFile:
    """A private file for one command. If it cannot be created, the command runs all the same.

    It is read through the descriptor that created it, because its owner could replace its path.

    Attributes:
        descriptor: None if there is no file.
    """

    def __init__(self, descriptor: int | None, path: str = "", *, is_pipe: bool = False):
        self.descriptor = descriptor
        self.own_path = path
        self._is_pipe = is_pipe
        self._received = b""
        if is_pipe and descriptor is not None:
            asyncio.get_running_loop().add_reader(descriptor, self._read_pipe)

    @classmethod
    def create(cls, account: Account, *, is_pipe: bool) -> OutputFile:
        """Create the file, or a named pipe, through which a sandbox cannot fill the disk."""
        file = cls(None)
        try:
            path = os.path.join(temporary_folder(account), f"chronos-output-{os.urandom(12).hex()}")
            if is_pipe:
                os.mkfifo(path, 0o600)
            flags = os.O_NONBLOCK | os.O_NOFOLLOW if is_pipe else os.O_CREAT | os.O_EXCL
            descriptor = os.open(path, os.O_RDWR | flags, 0o600)
            file = cls(descriptor, path, is_pipe=is_pipe)
            if account.is_other_user:
                os.fchown(descriptor, account.uid, account.gid)
        except OSError:
            file.close()
            file.own_path = ""
        return file

    @property
    def path(self) -> str:
        """The path for the command."""
        return self.own_path or NO_FILE

    def _read_pipe(self) -> None:
        assert self.descriptor is not None
        with suppress(BlockingIOError):
            self._received = (self._received + os.read(self.descriptor, 1 << 20))[:READ_BYTES]

    def read(self, secrets: tuple[str, ...]) -> AttemptReport:
        """Return a report with the file's values, once the command has ended."""
        report = NO_REPORT
        if self.descriptor is None:
            return report
        if self._is_pipe:
            self._read_pipe()
        else:
            self._received = os.pread(self.descriptor, READ_BYTES, 0)
            if not os.fstat(self.descriptor).st_nlink and os.path.lexists(self.path):
                report = report.with_lost_outputs(
                    f"the file {OUTPUT_VARIABLE} was replaced; append to it"
                )
        return with_output_file(report, self._received, secrets)

    def leave(self) -> None:
        """Keep `close` from deleting the file, because its command continues."""
        self.own_path = ""

    def close(self) -> None:
        """Delete the file."""
        if self.descriptor is not None:
            if self._is_pipe:
                asyncio.get_running_loop().remove_reader(self.descriptor)
            os.close(self.descriptor)
            self.descriptor = None
            with suppress(OSError):
                os.unlink(self.own_path)


def with_output_file(report: AttemptReport, data: bytes, secrets: tuple[str, ...]) -> AttemptReport:
    """Return a report with the redacted values of an output file, wherever its command ran."""
    if not data:
        return report
    is_utf_16 = data.startswith((b"\xff\xfe", b"\xfe\xff"))
    text = data.decode("utf-16" if is_utf_16 else "utf-8", errors="replace")
    original = report.with_output_file(text)
    if not secrets:
        return original
    # A secret can span lines, or the `=` of one, so the whole text is searched first.
    report = report.with_output_file(redact_data(text, unmistakable_secrets(secrets)))
    return redact_report(report.as_redaction_of(original), secrets)
