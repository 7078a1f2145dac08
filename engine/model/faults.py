"""The faults that experiments may bring about: each is a row here.

Those of targets act in `engine/dispatch/disturbing.py`, those of nodes in `app/operate/faults`.
"""

from __future__ import annotations

from typing import Final, NamedTuple


class FaultKind(NamedTuple):
    """What a fault does, in words for `{jobs}`, or for a `{node}` and its `{peers}`.

    Where it `costs_node`, the others must be able to go on without that one. What happens `once`
    needs no end.
    """

    words: str
    on_node: bool = False
    costs_node: bool = False
    once: bool = False


def _of_node(words: str, *, costs_node: bool = False, once: bool = False) -> FaultKind:
    return FaultKind("{node} " + words, on_node=True, costs_node=costs_node, once=once)


FAILS: Final = "fails"
HANGS: Final = "hangs"
SLOW: Final = "slow"
LEADER: Final = "leader"
LATENCY: Final = "latency"
RESTART: Final = "restart"
FAULTS: Final = {
    FAILS: FaultKind("targets of {jobs} answer with errors"),
    HANGS: FaultKind("targets of {jobs} do not answer"),
    SLOW: FaultKind("targets of {jobs} answer late"),
    LEADER: _of_node("hands over to another leader", once=True),
    "partition": _of_node("is cut off from {peers}", costs_node=True),
    LATENCY: _of_node("hears {peers} late, and they it", costs_node=True),
    "silence": _of_node("answers nobody", costs_node=True),
    RESTART: _of_node("ends at once, and begins anew", costs_node=True, once=True),
    "clock": _of_node("has its clock ahead", costs_node=True),
    "cpu": _of_node("has little CPU left"),
    "memory": _of_node("has little memory left"),
    "disk-full": _of_node("finds no room for its history"),
    "disk-slow": _of_node("writes its history slowly"),
}
