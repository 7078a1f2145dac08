"""The exporter interface: a file format that other schedulers read, and its writer."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from engine.core.registry import Registry
from engine.model.connection import Connection
from engine.model.jobs.job import Job

type Servers = Callable[[str], Connection]
"""Function that returns a connection by `namespace/name`, without its secrets."""


class UnsupportedByFormat(ValueError):
    """Raised when a job uses a feature that the export format cannot express."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Exporter:
    """A format in which jobs can be exported.

    Attributes:
        title: the format's display name.
        file_name: the suggested name of the exported file.
        media_type: the media type of the exported text.
        write: returns the text for the given jobs. Anything that the format cannot express is noted
            in a comment.
    """

    title: str
    file_name: str
    media_type: str
    write: Callable[[Iterable[Job], Servers], str]


exporters: Final = Registry[Exporter](
    "form",
    package="app.features.imports.exporters.forms",
    group="chronos.exporters",
    has=Exporter.__slots__,
)
"""Registry of all exporters, by the format name that users type."""
