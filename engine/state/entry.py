"""The versioned JSON envelope of a Raft log entry: command, caller, time and request id.

Unknown fields are tolerated, so that an old node can read a newer entry. Unknown command kinds and
versions are not: a node that cannot apply an entry must stop rather than diverge from its peers.

An entry's version is the log format level whose rules the state machine applies to it, which is the
highest level that all nodes supported when it was proposed. Replaying an old log therefore gives
the same results as when it was written.
"""

from __future__ import annotations

from dataclasses import dataclass

import msgspec

from engine.core.errors import Incompatible
from engine.core.ids import Instant, RequestId
from engine.core.version import LEVEL
from engine.state.messages import COMMANDS, NO_ORIGIN, Command, Origin

LEGACY_ENTRY_VERSION = 1
"""The version of every log entry that follows the rules from before `RULES_LEVEL`."""
RULES_LEVEL = 3
"""The first log format level that entries record as their version."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Entry:
    """A command proposed to the Raft log, with its metadata.

    Attributes:
        at: the proposer's wall-clock time.
        request_id: makes a retry of the proposal idempotent.
        level: the log format level whose rules apply to the entry.
        clock: the index of the latest entry that corrected the log's time, as far as the proposer
            knew, or 0 if there is none.
        sent: a digest of the request that the caller sent with its own idempotency key, so that the
            key cannot be reused for a different request. Like `origin`, it is only read
            from `RULES_LEVEL` on.
        replaced_level: the proposer's `State.replaced_level`. A snapshot from a node of an earlier
            release lacks that field, so the nodes could disagree if each used its own.
    """

    at: Instant
    actor: str
    request_id: RequestId
    command: Command
    level: int = LEVEL
    clock: int = 0
    sent: str = ""
    origin: Origin = NO_ORIGIN
    replaced_level: int = 0

    @property
    def kind(self) -> str:
        """The name of the command's type, as written in the log."""
        return type(self.command).__name__


class _Envelope(msgspec.Struct, omit_defaults=True):
    kind: str
    v: int
    at: int
    actor: str
    rid: str
    body: msgspec.Raw
    clock: int = 0
    sent: str = ""
    origin: Origin = NO_ORIGIN
    replaced_level: int = 0


def _encode_caller(value: object) -> str:
    """Encode a caller as a plain name, because its permissions are not stored in the log."""
    if isinstance(value, str):
        return str(value)
    raise TypeError(f"{type(value).__name__} cannot be encoded in a log entry")


_encoder = msgspec.json.Encoder(enc_hook=_encode_caller)
_envelopes = msgspec.json.Decoder(_Envelope)
_bodies = {name: msgspec.json.Decoder(kind) for name, kind in COMMANDS.items()}


def encode(entry: Entry) -> bytes:
    """Serialize an entry for the Raft log."""
    body = msgspec.Raw(_encoder.encode(entry.command))
    return _encoder.encode(
        _Envelope(
            kind=entry.kind,
            v=entry.level,
            at=entry.at,
            actor=entry.actor,
            rid=entry.request_id,
            body=body,
            clock=entry.clock,
            sent=entry.sent,
            origin=entry.origin,
            replaced_level=entry.replaced_level,
        )
    )


def decode(raw: bytes) -> Entry:
    """Parse an entry of the Raft log.

    Raises:
        Incompatible: this build does not know the entry's kind or version; upgrade the node.
        msgspec.DecodeError: the bytes are not a log entry.
    """
    envelope = _envelopes.decode(raw)
    is_known = envelope.v == LEGACY_ENTRY_VERSION or RULES_LEVEL <= envelope.v <= LEVEL
    if not is_known or envelope.kind not in _bodies:
        raise Incompatible(
            f"log entry {envelope.kind!r} version {envelope.v} is unknown to this node"
        )
    command = _bodies[envelope.kind].decode(envelope.body)
    return Entry(
        at=envelope.at,
        actor=envelope.actor,
        request_id=envelope.rid,
        command=command,
        level=envelope.v,
        clock=envelope.clock,
        sent=envelope.sent if envelope.v >= RULES_LEVEL else "",
        origin=envelope.origin if envelope.v >= RULES_LEVEL else NO_ORIGIN,
        replaced_level=envelope.replaced_level,
    )
