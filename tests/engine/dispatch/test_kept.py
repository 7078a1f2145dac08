"""What is known of a path of a vault, as time goes by."""

from __future__ import annotations

import pytest

from engine.dispatch.vaults.cached_secret import (
    OUTAGE_WINDOW_US,
    RETRY_DELAY_US,
    CachedSecret,
    secret_field_value,
)
from engine.dispatch.vaults.calls import NoSecret, VaultUnreachable
from engine.dispatch.vaults.provider import Found
from engine.model.credentials.references import VaultReference
from engine.model.credentials.vault import Vault, VaultAccess
from tests.kit.jobs import SECOND

MINUTE = 60 * SECOND
VAULT = Vault("v", VaultAccess("vault", "http://v"), refresh_us=10 * MINUTE, keep_us=30 * MINUTE)
PLACE = VaultReference("v", "db", "")
OLD, NEW = Found("old"), Found("new")


def kept(found: Found | None = OLD) -> CachedSecret:
    one = CachedSecret(VAULT)
    one.hear(found, None if found else NoSecret("none"), 0)
    return one


def test_a_value_is_asked_for_again_before_it_is_over() -> None:
    one = kept()
    assert (one.needs_fetch(7 * MINUTE), one.usable(7 * MINUTE)) == (False, OLD)
    assert (one.needs_fetch(8 * MINUTE), one.usable(8 * MINUTE)) == (True, OLD)
    assert one.usable(10 * MINUTE) is None


def test_what_is_lent_ends_before_its_lease() -> None:
    one = kept(Found("lent", lasts_s=100.0, lease="l"))
    assert one.usable(79 * SECOND)
    assert one.usable(80 * SECOND) is None


def test_an_outage_keeps_the_value_and_a_refusal_does_not() -> None:
    one = kept()
    one.hear(None, VaultUnreachable("out"), 20 * MINUTE)
    assert (one.usable(20 * MINUTE), one.verdict(20 * MINUTE)) == (OLD, "")
    assert not one.needs_fetch(20 * MINUTE + RETRY_DELAY_US - 1)
    one.is_fetching = True
    assert one.usable(20 * MINUTE + OUTAGE_WINDOW_US) is None, "the next news is waited for"
    one.hear(None, NoSecret("gone"), 21 * MINUTE)
    assert one.verdict(21 * MINUTE) == "gone"
    with pytest.raises(NoSecret, match="gone"):
        one.usable(21 * MINUTE)


def test_nobody_keeps_a_value_longer_than_allowed() -> None:
    one = kept()
    assert not one.is_over(39 * MINUTE)
    assert one.is_over(40 * MINUTE)
    one.hear(None, VaultUnreachable("out"), 40 * MINUTE)
    assert one.verdict(40 * MINUTE) == "out"


def test_two_values_take_turns_where_a_target_refuses_the_new_one() -> None:
    one = kept()
    assert not one.doubt(PLACE, "old", SECOND), "it is of just now, and there is no other"
    assert one.doubt(PLACE, "old", MINUTE)
    assert one.needs_fetch(MINUTE)
    assert one.usable(MINUTE) is None
    one.hear(NEW, None, MINUTE)
    assert one.doubt(PLACE, "old", MINUTE), "another came since"
    assert one.usable(MINUTE) is NEW
    assert one.doubt(PLACE, "new", MINUTE)
    assert one.usable(MINUTE) is OLD


def test_a_value_that_cannot_be_sent_is_refused() -> None:
    for text in ("", "a\x00b", "x" * 70_000):
        with pytest.raises(NoSecret):
            secret_field_value(Found(text), PLACE)
    with pytest.raises(NoSecret, match="has no field user"):
        secret_field_value(OLD, VaultReference("v", "db", "user"))
