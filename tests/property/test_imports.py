"""Property tests for history imports: no proposer or batching imports a run twice."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from engine.history.storage import rows as rowing
from engine.raft.replica import Replica
from engine.state.entry import Entry, encode
from engine.state.machine import apply
from engine.state.messages import Accepted, Committed
from engine.state.messages.imports import ExecutionsImported
from engine.state.state import State
from tests.kit.imported_runs import batch, run
from tests.kit.jobs import SECOND
from tests.kit.sizes import fewer_examples

labels = st.sampled_from(["a", "b"])
wanted = st.lists(st.integers(0, 12), min_size=1, max_size=6, unique=True)
lags = st.integers(0, 5)
attempts = st.lists(st.tuples(labels, wanted, lags), max_size=25)


def _imported_ids(committed: Committed) -> list[str]:
    return [
        run.id
        for event in committed.events
        if isinstance(event, ExecutionsImported)
        for run in event.runs
    ]


@given(attempts)
def test_stale_proposals_are_rejected_and_no_run_is_imported_twice(
    proposals: list[tuple[str, list[int], int]],
) -> None:
    """Each proposer sees the history as it was `lag` entries ago, like a lagging node."""
    state, log = State(), list[Committed]()
    for index, (label, numbers, lag) in enumerate(proposals, 1):
        seen = log[: max(0, len(log) - lag)]
        known = {identity for committed in seen for identity in _imported_ids(committed)}
        fresh = [
            candidate
            for candidate in (run(number, label=label) for number in numbers)
            if candidate.id not in known
        ]
        command = batch(label, *fresh, known_upto=len(seen))
        entry = Entry(at=SECOND, actor="alice", request_id=f"r{index}", command=command)
        committed = apply(state, index, entry)
        log.append(committed)
        if lag == 0 and fresh:
            assert isinstance(committed.result, Accepted)  # an up-to-date proposer succeeds
    ids = [identity for committed in log for identity in _imported_ids(committed)]
    assert len(ids) == len(set(ids))


@given(attempts, st.data())
@fewer_examples()
def test_a_node_restored_from_a_snapshot_writes_the_same_rows(
    proposals: list[tuple[str, list[int], int]], data: st.DataObject
) -> None:
    raws = [
        encode(
            Entry(
                at=index * SECOND,
                actor="alice",
                request_id=f"r{index}",
                command=replace(
                    batch(label, *(run(number, label=label) for number in numbers)),
                    known_upto=max(0, index - 1 - lag),
                ),
            )
        )
        for index, (label, numbers, lag) in enumerate(proposals, 1)
    ]
    cut = data.draw(st.integers(0, len(raws)))
    replayed, restored = (Replica(watermark=lambda: 0, on_gap=lambda *_: None) for _ in range(2))
    replayed_rows, restored_rows = rowing.empty_rows(), rowing.empty_rows()
    replayed.subscribe(lambda committed: rowing.project(committed, replayed_rows) and None)
    restored.subscribe(lambda committed: rowing.project(committed, restored_rows) and None)
    for index, raw in enumerate(raws[:cut], 1):
        replayed.apply(index, raw)
    restored.restore(replayed.snapshot(), cut)
    for index, raw in enumerate(raws[cut:], cut + 1):
        replayed.apply(index, raw)
        restored.apply(index, raw)
    assert replayed_rows == restored_rows
    assert replayed.state_bytes() == restored.state_bytes()
