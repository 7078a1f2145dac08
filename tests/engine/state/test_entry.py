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


def test_the_request_digest_of_an_old_entry_is_ignored() -> None:
    entry = replace(ENTRY, sent="digest")
    assert decode(encode(entry)).sent == "digest"
    assert decode(encode(replace(entry, level=1))).sent == ""


@pytest.mark.parametrize("version", [0, 2, LEVEL + 1])
def test_entry_with_an_unknown_version_is_incompatible(version: int) -> None:
    document = json.loads(encode(ENTRY)) | {"v": version}
    with pytest.raises(Incompatible):
        decode(json.dumps(document).encode())
