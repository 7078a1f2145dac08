"""A wave is upgraded once all before it have done well on the new version for long enough."""

from __future__ import annotations

from typing import Any

import pytest
from packaging.version import Version

from app.features.fleet.order import plan_upgrade_order
from engine.core.clock import MINUTE_US, rfc3339

NOW = 1_796_083_200_000_000
OLD, NEW = "0.1.0", "0.2.0"
TARGET = Version(NEW)


def cluster(name: str, wave: int, version: str, minutes: int, **more: Any) -> dict[str, Any]:
    """One that does well on its version for so many minutes."""
    since = rfc3339(NOW - minutes * MINUTE_US)
    known = {"cluster": name, "wave": wave, "version": version, "state": "healthy", "why": []}
    return known | {"proof": "1h", "well_since": since} | more


def parts(*clusters: dict[str, Any]) -> dict[str, str]:
    return {one["cluster"]: one["state"] for one in plan_upgrade_order(clusters, TARGET, NOW)}


def test_the_first_wave_goes_at_once_and_others_wait_for_it() -> None:
    found = plan_upgrade_order(
        [cluster("c", 2, OLD, 99), cluster("b", 1, OLD, 99), cluster("a", 1, OLD, 99)], TARGET, NOW
    )
    assert [one["state"] for one in found] == ["next", "next", "waits"]
    assert found[2]["why"] == "for a, b"


def test_a_new_version_has_to_do_well_for_a_while() -> None:
    after = cluster("b", 2, OLD, 99)
    assert parts(cluster("a", 1, NEW, 59), after) == {"a": "proving", "b": "waits"}
    assert parts(cluster("a", 1, NEW, 60), after) == {"a": "done", "b": "next"}
    assert parts(cluster("a", 1, NEW, 5, proof="5m"), after) == {"a": "done", "b": "next"}


def test_whoever_is_not_well_holds_up_the_rest_and_is_not_upgraded() -> None:
    ill = {"state": "ailing", "why": ["not in touch with n2"], "well_since": None}
    found = plan_upgrade_order(
        [cluster("a", 1, OLD, 0, **ill), cluster("b", 2, OLD, 99)], TARGET, NOW
    )
    assert [one["state"] for one in found] == ["waits", "waits"]
    assert found[0]["why"] == "it is ailing; not in touch with n2"
    found = plan_upgrade_order(
        [cluster("a", 1, NEW, 0, **ill), cluster("b", 2, OLD, 99)], TARGET, NOW
    )
    assert [one["state"] for one in found] == ["proving", "waits"]


def test_later_waves_wait_for_the_first_that_is_not_done() -> None:
    found = plan_upgrade_order(
        [cluster(str(wave), wave, OLD, 99) for wave in (3, 2, 1)], TARGET, NOW
    )
    assert [one["why"] for one in found] == ["", "for 1", "for 1"]


def test_of_many_that_are_waited_for_some_are_named() -> None:
    first = [cluster(f"a{number}", 1, OLD, 99) for number in range(8)]
    assert plan_upgrade_order([*first, cluster("b", 2, OLD, 99)], TARGET, NOW)[-1]["why"].endswith(
        "a4, 3 more"
    )


@pytest.mark.parametrize(
    ("version", "first", "second"),
    [
        ("0.10.0", "done", "next"),
        ("v0.2", "done", "next"),
        ("0.2.0+local", "done", "next"),
        ("0.2.0rc1", "next", "waits"),
        ("nightly", "waits", "waits"),
        ("", "waits", "waits"),
    ],
)
def test_versions_are_compared_as_numbers(version: str, first: str, second: str) -> None:
    found = parts(cluster("a", 1, version, 99), cluster("b", 2, OLD, 99))
    assert found == {"a": first, "b": second}
