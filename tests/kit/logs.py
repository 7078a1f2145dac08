"""A store of logs whose text a test can read while it is being written."""

import shutil
import tempfile
import weakref
from pathlib import Path

from engine.core.clock import SystemClock
from engine.logs.store import LogStore


class TemporaryLogs(LogStore):
    """A store in a temporary folder, which is removed with it."""

    def __init__(self, **options):
        super().__init__(Path(tempfile.mkdtemp()), SystemClock(), **options)
        weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)

    def files(self):
        return [file for files in self.pages() for file in files]

    def data(self, log):
        with self.open(log) as reader:
            return b"".join(reader.read(0, reader.size))

    @property
    def text(self):
        """The text of all logs, oldest first."""
        return b"".join(self.data(file.id) for file in self.files()).decode(errors="replace")

    def clear(self):
        for file in self.files():
            self.delete(file.id)
