"""What is done beside the node: pieces are sent to their place, and a state is restored to compare.

`keeping.py` is who asks.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from app.backups.asked import Errand, Found, Trial
from app.backups.pieces import Chain, Piece, chains_of
from app.backups.restoring import entries, load, load_rows
from app.backups.storage import PlaceFault, Storage
from engine.core.errors import CorruptData, InvalidDocument, Problem
from engine.history.transfer import unpack
from engine.raft.replica import Replica


def carry(folder: Path, errand: Errand) -> Iterator[Found]:
    """Send files of a folder, which are deleted there, and say what is in the place if wanted.

    Raises:
        InvalidDocument: the storage refuses.
    """
    with _refusing():
        storage = Storage(errand.place, folder)
        for name in errand.send:
            storage.put(folder / name, f"{errand.chain}/{name}")
            (folder / name).unlink()
        for chain in errand.remove:
            storage.remove(chain)
        if errand.is_asking:
            yield from (Found(name, size) for name, size in storage.files())


def try_out(folder: Path, trial: Trial) -> Iterator[Found]:
    """Restore a state from the one before it, and compare; then read the history that is new.

    Raises:
        InvalidDocument: a file is damaged, or the state is another one.
    """
    with _refusing():
        storage = Storage(trial.place, folder)
        chain = next(one for one in chains_of(storage.files()) if one.name == trial.chain)
        *before, point = [one for one in chain.states if one.upto <= trial.point]
        wanted = _state_of(storage, chain, point, point)
        is_comparable = bool(before) and _reaches(chain, before[-1], point)
        if is_comparable and _state_of(storage, chain, before[-1], point) != wanted:
            raise CorruptData(f"{point.name} is not what the log makes of {before[-1].name}")
        for piece in chain.rows:
            if piece.after >= (before[-1].upto if before else 0):
                load_rows(storage, chain.name, piece, partial(unpack, watermark=piece.after))
        yield Found(point.name, 0)


@contextmanager
def _refusing() -> Iterator[None]:
    """Say in words what is wrong there, and not as the end of the process."""
    try:
        yield
    except (PlaceFault, CorruptData) as error:
        raise InvalidDocument([Problem("", str(error))]) from error


def _reaches(chain: Chain, before: Piece, point: Piece) -> bool:
    """Whether the log leads from one state to another: not where nothing could be copied."""
    log = chain.log_behind(before)
    return bool(log) and log[-1].upto >= point.upto


def _state_of(storage: Storage, chain: Chain, begun: Piece, point: Piece) -> str:
    """What stands for the state at a point, reached from another; one at a time is in memory."""
    replica = Replica(watermark=lambda: point.upto, on_gap=lambda *_: None)
    load(storage, chain.name, begun, replica.restore)
    if begun != point:
        for line in entries(storage, chain.name, chain.log_behind(begun), begun.upto):
            if line.entry > point.upto:
                break
            replica.apply(line.entry, line.raw)
    return replica.state_hash()
