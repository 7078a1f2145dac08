"""Policy exceptions: temporary exemptions from a policy."""

from __future__ import annotations

from typing import Annotated, Any, Final

from pydantic import Field, field_validator

from engine.model.kinds import Spec, kind
from engine.model.kinds.policy import instant_of
from engine.model.resource import Resource

APPROVED_BY: Final = "approved_by"


@kind("exception", plural="exceptions")
class ExceptionSpec(Spec):
    """A temporary exemption from a policy, requested by one user and approved by another."""

    policy: Annotated[str, Field(min_length=1)]
    """The ID of the policy to which the exception applies."""
    rule: str = ""
    """The policy rule to which the exception applies. If empty, it applies to all rules."""
    about: Annotated[tuple[str, ...], Field(min_length=1, max_length=1_000)]
    """The names or patterns that are exempt in the exception's namespace, such as report-*."""
    reason: Annotated[str, Field(min_length=1, max_length=2_000)]
    """Why the exception is needed."""
    owner: Annotated[str, Field(min_length=1, max_length=200)]
    """The user responsible for ending the exception."""
    until: str
    """When the exception expires, as an RFC 3339 time."""
    approved_by: str = ""
    """The user who approved the exception, or empty until it is approved. Read-only."""

    @field_validator("until")
    @classmethod
    def _is_time(cls, text: str) -> str:
        instant_of(text)
        return text


def with_existing_approval(body: dict[str, Any], stored: Resource | None) -> dict[str, Any]:
    """Return a policy exception's body, retaining its approval only if nothing was edited."""
    plain = {name: value for name, value in body.items() if name != APPROVED_BY}
    stored_body = stored.body if stored else {}
    is_equal = plain == {name: value for name, value in stored_body.items() if name != APPROVED_BY}
    return dict(stored_body) if is_equal and stored else plain


def exception_requesters(resource: Resource) -> frozenset[str]:
    """Return the authors and owner of a policy exception, none of whom may approve it."""
    writers = (writer for field, writer in resource.set_by.items() if field != APPROVED_BY)
    return frozenset({*writers, str(resource.body.get("owner", ""))})
