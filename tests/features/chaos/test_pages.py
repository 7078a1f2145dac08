"""Tests for the Experiments page: results with their reasons, and starting and stopping."""

from __future__ import annotations

import pytest

from engine.model.trial import Note, Trial
from engine.state.messages.experiments import NoteTrial
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press
from tests.kit.served import ServedNode


def create_experiment(pages: Pages, name: str) -> None:
    pages.client.experiments.create({"name": name, "fault": "slow", "jobs": ["load"]})


@pytest.mark.parametrize(
    ("state", "badge"),
    [
        ("held", ":small[:green[●]] :gray[passed]"),
        ("broken", ":red-badge[failed]"),
        ("unknown", ":orange-badge[inconclusive]"),
    ],
)
def test_a_result_is_shown_with_its_reason(
    module_pages: Pages, module_node: ServedNode, state: str, badge: str
) -> None:
    create_experiment(module_pages, state)
    store, name = module_node.api_node.store, f"default/{state}"
    now = store.now_us()
    trial = Trial(
        begun_us=now, until_us=now, ended_us=now, verdict=state, notes=(Note(now, "the reason"),)
    )
    store.apply(NoteTrial(epoch=store.view.epoch, experiment=name, trial=trial))
    at = module_pages.open("chaos.experiments", experiment=name)
    assert f"{badge} the reason" in [element.value for element in at.markdown]


@pytest.mark.slow
def test_an_experiment_is_started_and_stopped(module_pages: Pages) -> None:
    create_experiment(module_pages, "drill")
    at = press(
        module_pages.open("chaos.experiments", experiment="default/drill"), "Start experiment now"
    )
    assert module_pages.client.experiments.status("drill")["state"] == "begins"
    press(at, "Stop all")
    assert module_pages.client.experiments.status("drill")["state"] == "new"
