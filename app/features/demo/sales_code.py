"""Packs the two versions of the demo's pipeline from `data/demo/sales`."""

from __future__ import annotations

import hashlib
import io
import re
from datetime import date
from pathlib import Path
from typing import Final, NamedTuple

from app.formats.pipeline_documents import pipeline_documents
from engine.files.code_archive import LOCK, NewMember, write_archive
from engine.model.demo import TAGS
from engine.model.jobs.job import Document
from engine.model.workflows.workflow_document import as_job

FOLDER: Final = Path(__file__).parents[3] / "data" / "demo" / "sales"
NAMESPACE: Final = "demo-data"
NAME: Final = "sales"
FILE: Final = "sales.py"
DESCRIPTION: Final = (
    "A Python pipeline with synthetic orders and runs. "
    "Disabled, because nodes run no commands by default."
)
_V2_SINCE: Final = re.compile(rb'(?<=V2_SINCE = ")[\d-]+')


class SalesCode(NamedTuple):
    """One version of the pipeline: its archive, and its job's document."""

    archive: bytes
    document: Document

    @property
    def digest(self) -> str:
        return str(self.document["code"]["digest"])


def sales_versions(failing_day: date) -> list[SalesCode]:
    """Return the versions, oldest first. Their feed renames a column on `failing_day`. Blocks."""
    return [_version(revenue, failing_day) for revenue in ("revenue_v1.py", "revenue.py")]


def _version(revenue: str, failing_day: date) -> SalesCode:
    sources = {LOCK: "pylock.toml", "feed.py": "feed.py", "revenue.py": revenue, FILE: FILE}
    files = {name: (FOLDER / source).read_bytes() for name, source in sources.items()}
    files["feed.py"] = _V2_SINCE.sub(failing_day.isoformat().encode(), files["feed.py"])
    target = io.BytesIO()
    write_archive(target, (NewMember(name, content) for name, content in files.items()))
    archive = target.getvalue()
    (workflow,) = pipeline_documents(files[FILE].decode(), FOLDER / FILE, FILE)
    workflow |= {
        "namespace": NAMESPACE,
        "description": DESCRIPTION,
        "timezone": "UTC",
        "enabled": False,
        "tags": {**TAGS, "synthetic": "true", "demo-tour": "pipeline"},
        "code": {"digest": hashlib.sha256(archive).hexdigest()},
    }
    return SalesCode(archive, as_job(workflow))
