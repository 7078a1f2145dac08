"""Tests that a restored copy becomes a new region instead of duplicating the original."""

from __future__ import annotations

from pathlib import Path

from app.features.backups.restore import RestoredPosition, _detach_from_regions
from engine.federation.members import Member, Membership
from engine.federation.register import Ballot, Register
from engine.model.resource import REGION
from engine.state.messages.regions import NoteRegister
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.api_node import ApiNode


def test_restored_copy_is_detached_from_the_original_region(tmp_path: Path) -> None:
    api_node = ApiNode(tmp_path)
    api_node.start()
    try:
        view, store = api_node.store.view, api_node.store
        region = Draft(kind=REGION, namespace="", name="eu", body={"country": "DE"})
        store.apply(ApplyResources(save=(region,)))
        value = Membership(members=(Member(name="eu"), Member(name="us")))
        ballot = Ballot(1, "eu")
        agreed = Register(promised=ballot, accepted=ballot, value=value)
        store.apply(NoteRegister(epoch=view.epoch, register=agreed))
        assert view.locator.region == "eu"
        assert view.register == agreed

        before = RestoredPosition(view.applied_index, view.now_us)
        after = _detach_from_regions(api_node.replica, before)
        assert after.entry == before.entry + 2 == view.applied_index
        assert view.locator.region == ""
        assert view.register == Register()
    finally:
        api_node.stop()
