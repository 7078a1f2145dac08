"""API keys: the credentials with which programs authenticate."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated

from pydantic import AfterValidator

from engine.model.kinds import Spec, kind
from engine.model.kinds.user import Certificate, Namespaces, Roles
from engine.model.validation.checked import Description


def _is_moment(text: str) -> str:
    if text:
        try:
            moment = datetime.fromisoformat(text)
        except ValueError:
            moment = None
        if moment is None or moment.tzinfo is None:
            raise ValueError(f"{text[:60]!r} is not a time; write 2027-01-31T00:00:00Z")
    return text


@kind("key", plural="keys", is_global=True, guard="admin:users", owner="owner")
class KeySpec(Spec):
    """An API key for a program. The key is shown only at creation, and stored as a hash."""

    description: Description = ""
    roles: Roles = ()
    namespaces: Namespaces = ()
    owner: str = ""
    """The user who owns the key. The key never has more permissions than that user."""
    expires_at: Annotated[str, AfterValidator(_is_moment)] = ""
    """When the key expires, as an RFC 3339 time. If empty, it never expires."""
    certificate: Certificate = ""
    enabled: bool = True
    """Whether the key is accepted."""
