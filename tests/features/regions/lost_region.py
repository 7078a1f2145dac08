"""A multi-region membership in which one region is unreachable."""

from __future__ import annotations

from engine.federation.members import AWAY, Member, Membership
from engine.federation.register import Ballot, Register
from engine.state.messages.regions import NoteRegister
from tests.kit.api_node import ApiNode

MEMBERS = (
    Member(name="ap", country="SG", load=40),
    Member(name="eu", country="DE", load=12),
    Member(name="us", country="US", state=AWAY),
)


def lose_region(api_node: ApiNode, members: tuple[Member, ...] = MEMBERS) -> None:
    """Record the agreed region membership in the node's log."""
    ballot, store = Ballot(1, "eu"), api_node.store
    register = Register(promised=ballot, accepted=ballot, value=Membership(members=members))
    store.apply(NoteRegister(epoch=store.view.epoch, register=register))
