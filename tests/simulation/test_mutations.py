"""Tests that the simulations detect the removal of each safeguard."""

from __future__ import annotations

import pytest

from tests.simulation.mutations import MUTANTS, SEEDS_MAX, Mutant, detect_mutant

pytestmark = [pytest.mark.simulation, pytest.mark.slow]

KNOWN_SEEDS = {
    "at-most-once": 1,
    "away": 12,
    "blank": 17,
    "breaker-victim": 14,
    "cancel": 25,
    "claim": 3,
    "clock": 1,
    "confirmed": 1,
    "decided": 18,
    "defaults": 7,
    "deleted": 23,
    "disabled": 7,
    "early-ack": 9,
    "early-resolve": 17,
    "epoch-fence": 9,
    "every-fire": 206,
    "fsync": 1,
    "in-line": 3,
    "inputs": 5,
    "job-step": 61,
    "laid-down": 8,
    "lease": 9,
    "line": 53,
    "moved-lost": 57,
    "moved-twice": 29,
    "out-of-date": 3,
    "pause": 2,
    "places": 3,
    "previous": 7,
    "quota-deadlock": 5,
    "renamed": 26,
    "repair-open": 11,
    "repair-turns": 1,
    "reported": 2,
    "residency": 2,
    "self-delete": 6,
    "stand-in": 4,
    "sub-workflow": 6,
    "superseded": 22,
    "turn": 5,
    "values": 5,
    "watchdog": 2,
    "watermark": 14,
    "worker": 19,
    "wrong-time": 1,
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
    detection = detect_mutant(claim, range(KNOWN_SEEDS["claim"], SEEDS_MAX))
    assert detection is not None
    nothing = Mutant("nothing", "nothing is taken out", lambda _stack: None)
    assert detect_mutant(nothing, range(detection.seed, detection.seed + 1)) is None
