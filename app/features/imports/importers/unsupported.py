"""Lets an importer refuse an item from any depth of its conversion."""

from __future__ import annotations

from collections.abc import Callable

from app.features.imports.importers.importer import SourceJob, convert_or_refuse, refused_job


class UnsupportedItem(Exception):
    """An item of an export cannot run safely in Chronos. `hint` says what to do about it."""

    def __init__(self, reason: str, hint: str):
        super().__init__(reason)
        self.reason = reason
        self.hint = hint


def convert_supported(name: str, convert: Callable[[], SourceJob]) -> list[SourceJob]:
    """Convert one item of an export, marking it as refused if it is unsupported or malformed."""
    try:
        return convert_or_refuse(name, convert)
    except UnsupportedItem as error:
        return [refused_job(name, error.reason, error.hint)]
