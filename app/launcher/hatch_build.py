"""Build hook that makes `chronos_cron` the top-level package of the wheel, and adds the manual.

Hatch's `sources` option cannot do the former, because the mapping for `app` takes precedence.
Its `force-include` option would also copy the package into editable installations.
"""

import gzip
import runpy
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class LauncherHook(BuildHookInterface):  # type: ignore[misc]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version != "editable":
            build_data["force_include"]["app/launcher/chronos_cron"] = "chronos_cron"
            build_data["force_include"][self._compress_manual()] = "chronos_cron/docs"

    def _compress_manual(self) -> str:
        self._folder = TemporaryDirectory()
        manual = runpy.run_path(f"{self.root}/app/features/search/manual.py")
        for name, page in manual["pages"]().items():
            target = Path(self._folder.name, f"{name}.md.gz")
            target.parent.mkdir(exist_ok=True)
            target.write_bytes(gzip.compress(page.read_bytes(), mtime=0))
        return self._folder.name
