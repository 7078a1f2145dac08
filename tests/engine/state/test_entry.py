"""Tests that a log entry is applied by the rules of its log format level."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from engine.core.errors import Incompatible
from engine.core.version import LEVEL
from engine.state.entry import Entry, decode, encode
from engine.state.messages.cluster import Barrier

ENTRY = Entry(at=1, actor="alice", request_id="r", command=Barrier())


def test_entry_records_its_level() -> None:
    assert decode(encode(ENTRY)) == ENTRY
    assert ENTRY.level == LEVEL


@pytest.mark.parametrize("level", [0, 1, 2])
def test_old_levels_are_encoded_for_older_nodes(level: int) -> None:
    raw = encode(replace(ENTRY, level=level))
    assert json.loads(raw)["v"] == 1, "the only version that they know"
    assert decode(raw).level < 3


def test_request_digest_is_kept_only_when_all_nodes_support_it() -> None:
    """Otherwise, nodes that ignore the digest would diverge from nodes that store it."""
    entry = replace(ENTRY, sent="digest")
    assert decode(encode(entry)).sent == "digest"
    raw = encode(replace(entry, level=2))
    assert "sent" not in json.loads(raw)
    assert decode(json.dumps(json.loads(raw) | {"sent": "digest"}).encode()).sent == ""


@pytest.mark.parametrize("version", [0, 2, LEVEL + 1])
def test_entry_with_an_unknown_version_is_incompatible(version: int) -> None:
    document = json.loads(encode(ENTRY)) | {"v": version}
    with pytest.raises(Incompatible):
        decode(json.dumps(document).encode())
