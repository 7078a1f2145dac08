"""The file `CHRONOS_OUTPUT`, to which a command on this machine appends `name=value` lines."""

from __future__ import annotations

import asyncio
import os
from contextlib import suppress
from typing import Final

from engine.core import limits
from engine.dispatch.commands.launch import Account, temporary_folder
from engine.dispatch.secrets.redactor import redact_data
from engine.model.runs.report import NO_REPORT, OUTPUT_VARIABLE, AttemptReport

READ_BYTES: Final = 2 * limits.OUTPUT_FILE.maximum
"""More than the limit, so that a secret at the limit is still whole when it is redacted."""


class OutputFile:
    """A private file for one command. If it cannot be created, the command runs all the same.

    It is read through the descriptor that created it, because its owner could replace its path.

    Args:
        is_pipe: makes it a named pipe, through which a sandbox cannot fill the machine's disk.
    """

    def __init__(self, account: Account, *, is_pipe: bool):
        self._is_pipe = is_pipe
        self._received = b""
        self._descriptor: int | None = None
        self._error = ""
        self.own_path = ""
        try:
            path = os.path.join(temporary_folder(account), f"chronos-output-{os.urandom(12).hex()}")
            if is_pipe:
                os.mkfifo(path, 0o600)
            flags = os.O_NONBLOCK | os.O_NOFOLLOW if is_pipe else os.O_CREAT | os.O_EXCL
            self._descriptor, self.own_path = os.open(path, os.O_RDWR | flags, 0o600), path
            if account.is_other_user:
                os.fchown(self._descriptor, account.uid, account.gid)
        except OSError as error:
            self.close()
            self._error, self.own_path = f"could not be created: {error.strerror}", ""
        if is_pipe and self._descriptor is not None:
            asyncio.get_running_loop().add_reader(self._descriptor, self._read_pipe)

    @property
    def path(self) -> str:
        """The path for the command, which is the null device if there is no file."""
        return self.own_path or os.devnull

    def _read_pipe(self) -> None:
        assert self._descriptor is not None
        with suppress(BlockingIOError):
            self._received = (self._received + os.read(self._descriptor, 1 << 20))[:READ_BYTES]

    def read(self, secrets: tuple[str, ...]) -> AttemptReport:
        """Return a report with the file's values, once the command has ended."""
        report = NO_REPORT
        if self._descriptor is None:
            return report.with_warnings(f"the file {OUTPUT_VARIABLE} {self._error}")
        if self._is_pipe:
            self._read_pipe()
        else:
            self._received = os.pread(self._descriptor, READ_BYTES, 0)
            if not os.fstat(self._descriptor).st_nlink and os.path.lexists(self.path):
                report = report.with_warnings(
                    f"the file {OUTPUT_VARIABLE} was replaced; append to it"
                )
        return with_output_file(report, self._received, secrets)

    def close(self) -> None:
        """Delete the file."""
        if self._descriptor is not None:
            if self._is_pipe:
                asyncio.get_running_loop().remove_reader(self._descriptor)
            os.close(self._descriptor)
            self._descriptor = None
            with suppress(OSError):
                os.unlink(self.own_path)


def with_output_file(report: AttemptReport, data: bytes, secrets: tuple[str, ...]) -> AttemptReport:
    """Return a report with the redacted values of an output file, wherever its command ran."""
    if not data:
        return report
    is_utf_16 = data.startswith((b"\xff\xfe", b"\xfe\xff"))
    text = data.decode("utf-16" if is_utf_16 else "utf-8", errors="replace")
    return report.with_output_file(redact_data(text, secrets))
