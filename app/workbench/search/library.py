"""Search index of console pages and actions, job templates, and the manual."""

from __future__ import annotations

from collections.abc import Sequence
from threading import Lock
from typing import NamedTuple

from app.workbench.marketplace import BUILT_IN, Shelf, catalogue
from app.workbench.places import Place, places
from app.workbench.search.index import TextIndex
from app.workbench.search.manual import Section, sections
from app.workbench.search.meanings import Meanings
from engine.model.template import PublishedTemplate
from engine.state.view import View


class Entry(NamedTuple):
    """A searchable page, action, template or manual section.

    A caller must have the permission `needs` and access to `namespace` to see it.
    """

    kind: str
    title: str
    detail: str
    page: str
    params: dict[str, str]
    needs: str = ""
    namespace: str = BUILT_IN


class Shelves:
    """All searchable pages, actions, templates and manual sections, with their text index."""

    def __init__(self, published: Sequence[Sequence[PublishedTemplate]], meanings: Meanings):
        self.texts = TextIndex(meanings)
        self.entries: list[Entry] = []
        for destination in places():
            self._add(_of_place(destination), f"{destination.detail} {destination.words}")
        for shelf in catalogue(published):
            newest = shelf.newest
            tags = " ".join(newest.tags)
            self._add(_of_shelf(shelf), f"template {newest.ref} {tags} {newest.description}")
        for section in sections():
            self._add(_of_section(section), section.text)

    def _add(self, entry: Entry, body: str) -> None:
        self.texts.add(entry.title, body)
        self.entries.append(entry)


class Library:
    """Caches the index of pages, templates and the manual until the templates change.

    Args:
        view: the unfiltered cluster state, which has all templates.
        meanings: the embeddings of the entries' texts.
    """

    def __init__(self, view: View, meanings: Meanings):
        self._view = view
        self._meanings = meanings
        self._lock = Lock()
        self._made: tuple[Sequence[Sequence[PublishedTemplate]], Shelves] | None = None

    def shelves(self) -> Shelves:
        """Return the current library index, rebuilding it if the templates have changed."""
        published = self._view.templates()
        with self._lock:
            if self._made is not None and self._made[0] == published:
                return self._made[1]
            former, shelves = self._made, Shelves(published, self._meanings)
            self._made = published, shelves
            if former is not None:
                former[1].texts.close()
            return shelves


def _of_place(destination: Place) -> Entry:
    return Entry(
        destination.kind,
        destination.title,
        destination.detail,
        destination.page,
        destination.params,
        destination.needs,
    )


def _of_shelf(shelf: Shelf) -> Entry:
    params = {"ref": shelf.newest.ref}
    if shelf.namespace != BUILT_IN:
        params["namespace"] = shelf.namespace
    newest = shelf.newest
    return Entry(
        "template", newest.title, newest.ref, "template", params, namespace=shelf.namespace
    )


def _of_section(section: Section) -> Entry:
    is_whole = section.title == section.page
    title = section.page if is_whole else f"{section.page}: {section.title}"
    return Entry("manual", title, section.name, "manual", {"topic": section.name})
