"""Tests that the simulations detect the removal of each safeguard."""

from __future__ import annotations

import pytest

from tests.simulation.mutations import MUTANTS, SEEDS_MAX, Mutant, detect_mutant

pytestmark = [pytest.mark.simulation, pytest.mark.slow]

KNOWN_SEEDS = {
    "blank": 47,
    "decided": 18,
    "deleted": 71,
    "disabled": 21,
    "epoch-fence": 12,
    "in-line": 9,
    "job-step": 11,
    "laid-down": 50,
    "line": 126,
    "superseded": 22,
    "watchdog": 55,
    "watermark": 14,
    "worker": 19,
    "wrong-time": 29,
}
"""Seeds that detected these mutants, which are tried first. An outdated seed only costs time.

`python -m tests.simulation.mutations NAME` prints a current one.
"""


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
    detection = detect_mutant(claim)
    assert detection is not None
    nothing = Mutant("nothing", "nothing is taken out", lambda _stack: None)
    assert detect_mutant(nothing, range(detection.seed, detection.seed + 1)) is None
