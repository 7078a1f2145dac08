from __future__ import annotations

import json
from typing import Any

import pytest

from analytics.replay.export import session_document
from analytics.replay.recording import recording_of
from analytics.replay.session import Session
from app.features.replay.recordings import RecentRecordings
from engine.core.errors import InvalidDocument
from tests.kit.recordings import execution, retried


def session(**fields: Any) -> dict[str, Any]:
    return session_document(Session(recording_of(retried(**fields))))


async def upload_session(recordings: RecentRecordings, document: Any) -> str:
    _, name = await recordings.load_session(document, field="session")
    assert name is not None
    return name


async def test_an_uploaded_session_is_parsed_once_and_found_by_name() -> None:
    recordings = RecentRecordings()
    first, name = await recordings.load_session(session(), field="session")
    again, same = await recordings.load_session(session(), field="session")
    assert again is first
    assert same == name
    assert recordings.of_name(str(name)) is first
    assert recordings.of_execution(str(name)) is None


async def test_the_least_recently_used_session_is_evicted_first() -> None:
    recordings = RecentRecordings(bytes_max=5 * len(json.dumps(session())) // 2)
    first, second = [await upload_session(recordings, session(id=identity)) for identity in "ab"]
    assert recordings.of_name(first)
    third = await upload_session(recordings, session(id="c"))
    is_cached = [recordings.of_name(name) is not None for name in (first, second, third)]
    assert is_cached == [True, False, True]


async def test_the_newest_session_is_cached_regardless_of_size() -> None:
    recordings = RecentRecordings(bytes_max=1)
    first = await upload_session(recordings, session(id="a"))
    second = await upload_session(recordings, session(id="b"))
    assert recordings.of_name(first) is None
    assert recordings.of_name(second) is not None


async def test_an_invalid_session_is_rejected_every_time() -> None:
    recordings = RecentRecordings()
    for _ in range(2):
        with pytest.raises(InvalidDocument):
            await recordings.load_session({**session(), "version": 9}, field="session")


async def test_a_deeply_nested_session_is_loaded_without_a_name() -> None:
    deep: list[Any] = []
    for _ in range(300):
        deep = [deep]
    recording, name = await RecentRecordings().load_session(
        {**session(), "remark": deep}, field="session"
    )
    assert (len(recording), name) == (11, None)


def test_only_finished_runs_are_cached() -> None:
    recordings = RecentRecordings()
    recordings.load_execution(retried(id="exe_open", completed_at=None))
    recordings.load_execution(execution(id="exe_over"))
    assert recordings.of_execution("exe_open") is None
    assert recordings.of_execution("exe_over") is not None
