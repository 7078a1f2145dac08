"""An entry is decided by the rules of the level that it names."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from engine.core.errors import Incompatible
from engine.core.version import LEVEL
from engine.state.entry import Entry, decode, encode
from engine.state.messages.cluster import Barrier

ENTRY = Entry(at=1, actor="alice", request_id="r", command=Barrier())


def test_an_entry_says_by_which_level_it_is_decided() -> None:
    assert decode(encode(ENTRY)) == ENTRY
    assert ENTRY.level == LEVEL


@pytest.mark.parametrize("level", [0, 1, 2])
def test_older_nodes_read_what_is_decided_by_their_rules(level: int) -> None:
    raw = encode(replace(ENTRY, level=level))
    assert json.loads(raw)["v"] == 1, "the only version that they know"
    assert decode(raw).level < 3


def test_what_was_sent_counts_where_all_nodes_know_of_it() -> None:
    """Nodes that leave it out of their state would differ from those that remember it."""
    entry = replace(ENTRY, sent="digest")
    assert decode(encode(entry)).sent == "digest"
    raw = encode(replace(entry, level=2))
    assert "sent" not in json.loads(raw)
    assert decode(json.dumps(json.loads(raw) | {"sent": "digest"}).encode()).sent == ""


@pytest.mark.parametrize("version", [0, 2, LEVEL + 1])
def test_a_node_stops_at_rules_that_it_does_not_know(version: int) -> None:
    document = json.loads(encode(ENTRY)) | {"v": version}
    with pytest.raises(Incompatible):
        decode(json.dumps(document).encode())
