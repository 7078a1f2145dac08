"""What this region tells others: what was noted since they asked last, and documents by key."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby
from operator import itemgetter
from typing import Any, Final

import msgspec

from app.regions.sharing import HoldsSecret, body_of, generation_of
from engine.model.job import Document
from engine.state.replicas import mark_of
from engine.state.view import View

ASKED_AT_ONCE: Final = 500
"""The most documents that one request may name."""
BYTES_MAX: Final = 3 << 20
"""An answer ends with the entry or the document by which it has so much."""


def edits_after(view: View, after: int) -> Document:
    """The stamps of documents, and the conflicts, that later entries than `after` noted."""
    upto, known = view.applied_index, view.replicated
    noted: list[tuple[int, str, Any]] = [
        (one.entry, "edits", [key, one.at, one.region, one.held, one.fields, one.seen])
        for key, one in known.after(after)
    ]
    noted += [(one.entry, "conflicts", one) for one in known.conflicts() if one.entry > after]
    noted.sort(key=itemgetter(0))
    found: dict[str, list[Any]] = {"edits": [], "conflicts": []}
    size, last = 0, after
    for entry, group in groupby(noted, itemgetter(0)):
        if size > BYTES_MAX:
            return {**found, "upto": last, "more": True}
        for _, what, one in group:
            if what == "edits":
                one.append(generation_of(known.thing(one[0])))
            size += len(msgspec.json.encode(one))
            found[what].append(msgspec.to_builtins(one))
        last = entry
    return {**found, "upto": max(upto, last), "more": False}


def documents_of(view: View, keys: Iterable[str]) -> Document:
    """The documents of these things with their edits, as many as there is room for.

    Those are `unknown` of which nothing is noted, or that changed since.
    """
    documents, unknown, size, known = [], [], 0, view.replicated
    for key in keys:
        if size > BYTES_MAX:
            break
        thing, replica = known.thing(key), known.replica(key)
        try:
            if replica is None or mark_of(thing) != replica.mark:
                unknown.append(key)
                continue
            body = body_of(thing) if thing is not None else None
        except HoldsSecret:
            unknown.append(key)
            continue
        stamp = [replica.at, replica.region, replica.held, replica.fields, replica.seen]
        size += len(msgspec.json.encode(body))
        documents.append([key, [msgspec.to_builtins(stamp), body], generation_of(thing)])
    return {"documents": documents, "unknown": unknown}
