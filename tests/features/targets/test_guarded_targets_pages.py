"""Tests for the page of circuit breakers."""

from __future__ import annotations

import pytest

from engine.model.circuit import Circuit
from engine.state.messages.targets import RecordTargets
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts
from tests.kit.served import ServedNode
from tests.kit.tables import tables_of


@pytest.mark.slow
def test_a_circuit_is_shown_and_opened_for_a_duration(served: ServedNode, pages: Pages) -> None:
    at = pages.open("targets.targets")
    assert "No endpoint was called recently" in texts(at)
    client, store, target = pages.client, served.api_node.store, served.url.removeprefix("http://")
    client.jobs.create({"name": "a", "schedule": "@daily", "webhook": {"url": served.url}})
    circuit = Circuit(target=target, is_open=True, reason="9 of 10 calls failed", is_tried=True)
    store.apply(RecordTargets(epoch=store.view.epoch, opened=(circuit,)))
    assert "testing]" in texts(at.run())
    assert "9 of 10 calls failed" in texts(at)
    for namespace, tables in (("default", 1), ("web", 0)):
        assert len(tables_of(pages.open("targets.targets", ns=namespace))) == tables
    at.text_input(key="target_reason").input("a new disk")
    press(at, "Block")
    (opened,) = store.view.circuits()
    assert (opened.target, opened.state, opened.reason) == (target, "open", "a new disk")
    assert round((opened.until_us - opened.since_us) / 3_600e6) == 1
