"""Tests that the simulations detect the removal of each safeguard."""

from __future__ import annotations

import pytest

from tests.simulation.known_seeds import KNOWN_SEEDS
from tests.simulation.mutations import MUTANTS, SEEDS_MAX, Mutant, detect_mutant

pytestmark = [pytest.mark.simulation, pytest.mark.slow]


@pytest.mark.parametrize(
    "mutant", [mutant for mutant in MUTANTS if not mutant.costly], ids=lambda m: m.name
)
def test_the_simulations_detect_each_mutant(mutant: Mutant) -> None:
    seed = KNOWN_SEEDS.get(mutant.name)
    is_detected = (
        seed is not None and detect_mutant(mutant, range(seed, seed + 1))
    ) or detect_mutant(mutant)
    assert is_detected, f"{mutant.what}, and none of {SEEDS_MAX} worlds minds"


def test_a_mutant_is_unpatched_afterwards() -> None:
    claim = next(mutant for mutant in MUTANTS if mutant.name == "claim")
    detection = detect_mutant(claim, range(KNOWN_SEEDS["claim"], SEEDS_MAX))
    assert detection is not None
    nothing = Mutant("nothing", "nothing is taken out", lambda _stack: None)
    assert detect_mutant(nothing, range(detection.seed, detection.seed + 1)) is None
