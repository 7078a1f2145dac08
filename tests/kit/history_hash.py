"""Compares the histories of nodes."""

from hashlib import blake2b

import orjson

from engine.history.readable import Readable, fetch_one
from engine.history.storage.schema import STORED


def content_hash(history: Readable, upto: int) -> str:
    """Return a digest of the rows up to entry `upto`, independent of their write order."""
    totals = []
    for table in STORED:
        row = fetch_one(
            history,
            "SELECT count(*), coalesce(sum(hash(row_)), 0)::VARCHAR "
            f"FROM (SELECT {', '.join(table.names)} FROM {table.name} WHERE raft_index <= ?) row_",
            [upto],
        )
        totals.append([table.name, *(row or ())])
    return blake2b(orjson.dumps(totals), digest_size=16).hexdigest()
