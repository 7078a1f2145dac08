"""Search index of console pages and actions, job templates, and the manual."""

from __future__ import annotations

from collections.abc import Sequence
from threading import Lock
from typing import Final

from app.features.search.destinations import LibraryEntry, palette_destinations
from app.features.search.embeddings import EmbeddingStore
from app.features.search.index import TextIndex
from app.features.search.manual import Section, sections
from app.features.templates.marketplace import BUILT_IN, CatalogEntry, catalogue
from engine.model.templates.template import PublishedTemplate
from engine.state.view import View

SUMMARY_BODY_WEIGHT: Final = 0.9
"""The weight of a word in a manual page's first paragraph, which says what the page is about."""
SECTION_WEIGHT: Final = 0.75
"""The weight of the rest of a page, so that a page about a topic ranks above a section on it."""
REFERENCE_WEIGHT: Final = 0.8
"""The weight of the reference chapter, which mentions every topic but explains few."""


class LibraryIndex:
    """All searchable pages, actions, templates and manual sections, with their text index."""

    def __init__(self, published: Sequence[Sequence[PublishedTemplate]], meanings: EmbeddingStore):
        self.texts = TextIndex(meanings)
        self.entries: list[LibraryEntry] = []
        for destination in palette_destinations():
            self._add(destination, f"{destination.detail} {destination.keywords}")
        for shelf in catalogue(published):
            newest = shelf.newest
            tags = " ".join(newest.tags)
            self._add(
                _entry_for_template(shelf), f"template {newest.ref} {tags} {newest.description}"
            )
        for section in sections():
            self._add_section(section)

    def _add_section(self, section: Section) -> None:
        entry = _entry_for_section(section)
        weight = REFERENCE_WEIGHT if section.name.startswith("reference/") else 1.0
        if section.is_summary:
            self.texts.add(
                entry.title, section.text, weight=weight, body_weight=SUMMARY_BODY_WEIGHT
            )
        else:
            self.texts.add(entry.title, section.text, weight=weight * SECTION_WEIGHT)
        self.entries.append(entry)

    def _add(self, entry: LibraryEntry, body: str) -> None:
        self.texts.add(entry.title, body)
        self.entries.append(entry)


class Library:
    """Caches the index of pages, templates and the manual until the templates change.

    Args:
        view: the unfiltered cluster state, which has all templates.
        embeddings: the embeddings of the entries' texts.
    """

    def __init__(self, view: View, embeddings: EmbeddingStore):
        self._view = view
        self._embeddings = embeddings
        self._lock = Lock()
        self._cached: tuple[Sequence[Sequence[PublishedTemplate]], LibraryIndex] | None = None

    def current_index(self) -> LibraryIndex:
        """Return the search index of pages, templates and the manual, rebuilding it if stale."""
        published = self._view.templates()
        with self._lock:
            if self._cached is not None and self._cached[0] == published:
                return self._cached[1]
            former, shelves = self._cached, LibraryIndex(published, self._embeddings)
            self._cached = published, shelves
            if former is not None:
                former[1].texts.close()
            return shelves


def _entry_for_template(shelf: CatalogEntry) -> LibraryEntry:
    params = {"ref": shelf.newest.ref}
    if shelf.namespace != BUILT_IN:
        params["namespace"] = shelf.namespace
    newest = shelf.newest
    return LibraryEntry(
        "template", newest.title, newest.ref, "template", params, namespace=shelf.namespace
    )


def _entry_for_section(section: Section) -> LibraryEntry:
    is_whole = section.title == section.page
    title = section.page if is_whole else f"{section.page}: {section.title}"
    return LibraryEntry("manual", title, section.name, "manual", {"topic": section.name})
