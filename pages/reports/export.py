"""The menu that downloads a report in each format."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from app.console.widgets.downloads import Download, export_menu

FORMS: Final = {
    "pdf": ("PDF", "pdf", "application/pdf"),
    "xlsx": ("Excel", "xlsx", None),
    "html": ("HTML", "html", "text/html"),
    "csv": ("CSV", "csv.zip", "application/zip"),
    "parquet": ("Parquet", "parquet.zip", "application/zip"),
}


def export_report(kind: str, fetch: Callable[[str], bytes]) -> None:
    """Show the Export menu. `fetch` returns the report in a format."""
    name = f"chronos-{kind.replace('/', '-')}"
    downloads = [
        Download(label, partial(fetch, form), f"{name}.{suffix}", media)
        for form, (label, suffix, media) in FORMS.items()
    ]
    export_menu(downloads, key="report")
