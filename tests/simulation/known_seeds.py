"""The seeds at which the simulations need each safeguard."""

from __future__ import annotations

from tests.simulation.mutations import MUTANTS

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


def known_seeds(world: str) -> set[int]:
    """Return the seeds that detect the mutants of a simulation."""
    return {KNOWN_SEEDS.get(mutant.name, 0) for mutant in MUTANTS if mutant.world == world}
