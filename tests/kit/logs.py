"""A store of logs whose text a test can read while it is being written."""

import tempfile
from pathlib import Path

from engine.core.clock import SystemClock
from engine.logs.store import LogStore


class TemporaryLogs(LogStore):
    """A store in a temporary folder, which is removed with it."""

    def __init__(self, **options):
        self._temporary = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        super().__init__(Path(self._temporary.name), SystemClock(), **options)

    def data(self, log):
        with self.open(log) as reader:
            return b"".join(reader.read(0, reader.size))

    @property
    def text(self):
        """The text of all logs, oldest first."""
        files = sorted(self.files(), key=lambda file: file.modified_us)
        return b"".join(self.data(file.id) for file in files).decode(errors="replace")

    def clear(self):
        for file in self.files():
            self.delete(file.id)
