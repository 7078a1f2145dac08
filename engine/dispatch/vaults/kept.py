"""What is known of one path of a vault: whether it is current, serves for want of news, or is over.

All times are monotonic microseconds.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from engine.core.clock import SECOND_US
from engine.dispatch.vaults.calls import NoSecret, Silent
from engine.dispatch.vaults.provider import NOT_TEXT, Found
from engine.model.references import Vaulted
from engine.model.vault import Vault

AGAIN_US: Final = 5 * SECOND_US
"""So long after a failure a vault is left alone,"""
OUT_US: Final = 60 * SECOND_US
"""and so long nobody waits for its answer who has a value of before."""
AHEAD: Final = 0.8
"""Once so much of its time is over, a value is asked for again while it goes on to serve."""
LENT: Final = 0.8
"""So much of its life a lent secret is sent: what is sent with it needs it for a while yet."""
OVERLAP_US: Final = 3600 * SECOND_US
"""So long after a change the value before it may be tried."""
VALUE_BYTES_MAX: Final = 64 * 1024


class Kept:
    """See the module; whoever uses it sees to it that nobody else does.

    Attributes:
        vault: as it was defined when it was needed last.
        found: the value that is sent.
        is_asked: whether the vault is being asked.
        is_doubted: whether a target refused the value: nobody gets it before it is confirmed.
        waiting: who is told how the question ends.
    """

    def __init__(self, vault: Vault):
        self.vault = vault
        self.found: Found | None = None
        self.is_asked = False
        self.is_doubted = False
        self.waiting: list[Callable[[str], None]] = []
        self._since_us = 0
        self._before: Found | None = None
        self._changed_us = 0
        self._fault: NoSecret | None = None
        self._failed_us = 0

    def wants_asking(self, now_us: int) -> bool:
        """Whether the vault is to be asked now."""
        if self.is_asked or (self._fault and now_us - self._failed_us < AGAIN_US):
            return False
        return self.is_doubted or not self._is_within(now_us, int(self._good_us() * AHEAD))

    def usable(self, now_us: int) -> Found | None:
        """What may be sent at once; None where an answer is to be waited for.

        Raises:
            NoSecret: the vault was asked just now, and there is none.
        """
        if not self.is_doubted and self._is_within(now_us, self._good_us()):
            return self.found
        if self._fault is not None:
            if self._serves(now_us) and now_us - self._failed_us < OUT_US:
                return self.found
            if not self.is_asked:
                raise self._fault
        return None

    def verdict(self, now_us: int) -> str:
        """Why there is nothing to send after the vault was asked; empty where there is."""
        return "" if self._fault is None or self._serves(now_us) else str(self._fault)

    def hear(self, found: Found | None, fault: NoSecret | None, now_us: int) -> None:
        """Note what the vault said."""
        self.is_asked = False
        self._fault, self._failed_us = fault, now_us
        if found is not None:
            if self.found is not None and found.text != self.found.text:
                self._before, self._changed_us = self.found, now_us
            self.found, self._since_us, self.is_doubted = found, now_us, False
        elif not isinstance(fault, Silent):
            self.found = self._before = None

    def doubt(self, place: Vaulted, value: str, now_us: int) -> bool:
        """Hear that a target refused a value; whether another try may have another one.

        One that is not of just now is asked for again. One that is may be too new for the target:
        then the one before it takes its place, until the vault is asked again.
        """
        if self.found is None:
            return False
        if self.found.fields.get(place.field, self.found.text) != value or self.is_doubted:
            return True  # another came since, or will
        if now_us - self._since_us > AGAIN_US:
            self.is_doubted = True
            return True
        if self._before is None or now_us - self._changed_us > OVERLAP_US:
            return False
        self.found, self._before = self._before, self.found
        return True

    def is_over(self, now_us: int) -> bool:
        """Whether it serves nobody any more."""
        return not self.is_asked and not self._serves(now_us)

    def _good_us(self) -> int:
        """So long the value counts as current."""
        if self.found is None:
            return 0
        return int(min(self.vault.refresh_us, self.found.lasts_s * LENT * SECOND_US))

    def _serves(self, now_us: int) -> bool:
        """Whether the value may be sent though nobody confirms it."""
        return self._is_within(now_us, self._good_us() + self.vault.keep_us)

    def _is_within(self, now_us: int, time_us: int) -> bool:
        return self.found is not None and now_us - self._since_us < time_us


def value_of(found: Found, place: Vaulted) -> str:
    """The part of what was found that a job names.

    Raises:
        NoSecret: there is no such field, or nobody could send it.
    """
    value = found.fields.get(place.field) if place.field else found.text
    if value is None:
        raise NoSecret(f"the vault {place.vault}: {place.path} has no field {place.field}")
    try:
        size = len(value.encode())
    except UnicodeEncodeError:
        reason = f"{place.path}#{place.field} {NOT_TEXT}"
        raise NoSecret(f"the vault {place.vault}: {reason}") from None
    if not value or "\x00" in value or size > VALUE_BYTES_MAX:
        reason = f"is empty, longer than {VALUE_BYTES_MAX} bytes, or holds a NUL character"
        raise NoSecret(f"the vault {place.vault}: {place.path}#{place.field} {reason}")
    return value
