"""The exceptions that the Chronos SDK raises, which carry the server's error messages."""

from __future__ import annotations

from typing import Any, Final


class ChronosError(Exception):
    """Base class of all exceptions that the Chronos SDK raises."""


class ApiError(ChronosError):
    """The Chronos API returned an error response.

    Attributes:
        code: the error code, such as VALIDATION_ERROR, NOT_FOUND or CONFLICT.
        message: a sentence that says what is wrong.
        details: one object per problem, with its field, reason and hint.
        status: the HTTP status.
    """

    def __init__(self, code: str, message: str, details: list[dict[str, Any]], status: int):
        self.code = code
        self.message = message
        self.details = details
        self.status = status
        super().__init__(code, message, details, status)

    def __str__(self) -> str:
        return self.message

    @property
    def is_forbidden(self) -> bool:
        """Whether the caller lacks the permission in the message. `remedy` says whom to ask."""
        return self.code == "FORBIDDEN" and [detail.get("field") for detail in self.details] == [
            "permission"
        ]

    @property
    def is_of_stranger(self) -> bool:
        """Whether the caller is not authenticated: not logged in, or the session has expired."""
        return self.status == 401

    @property
    def remedy(self) -> str:
        """The hint of the error's first problem, or "" if there is none."""
        return str(self.details[0].get("hint") or "") if self.details else ""


class Invalid(ApiError):
    """The API request is invalid. `details` names each invalid field."""


class Unauthenticated(ApiError):
    """The API request has no valid credentials."""


class Forbidden(ApiError):
    """The caller lacks a permission for the request. `remedy` says who can grant it."""


class PolicyViolation(Forbidden):
    """A policy denies the API request."""


class NotFound(ApiError):
    """The requested resource does not exist, or the caller may not see it."""


class Conflict(ApiError):
    """The request conflicts with the resource's state.

    For example, a name is taken, a version is outdated, or a run has already finished.
    """


class TooMany(ApiError):
    """A rate limit or a quota was exceeded."""


class NoLeader(ApiError):
    """The cluster had no leader throughout all retries of the request."""


_KINDS: Final[dict[str, type[ApiError]]] = {
    "VALIDATION_ERROR": Invalid,
    "INVALID_JSON": Invalid,
    "INVALID_TIMEOUT": Invalid,
    "IDEMPOTENCY_MISMATCH": Invalid,
    "UNAUTHENTICATED": Unauthenticated,
    "FORBIDDEN": Forbidden,
    "POLICY_VIOLATION": PolicyViolation,
    "NOT_FOUND": NotFound,
    "CONFLICT": Conflict,
    "RATE_LIMITED": TooMany,
    "QUOTA_EXCEEDED": TooMany,
    "NO_LEADER": NoLeader,
}


def refusal(error: dict[str, Any], status: int) -> ApiError:
    """Return the exception for the `error` object of an API response.

    Raises:
        KeyError: the object is not a Chronos error.
    """
    kind = _KINDS.get(error["code"], ApiError)
    return kind(error["code"], error["message"], error.get("details") or [], status)


class IncompleteResult(ChronosError):
    """A query result did not arrive in full, for example because the connection broke."""

    def __str__(self) -> str:
        return f"the result is incomplete: {super().__str__()}"


class WaitTimeout(ChronosError):
    """A wait ran out of time. What it waited for continues.

    Attributes:
        timeout_s: how long the wait was, in seconds.
        last: the latest state that was read, such as the run, or None if no node responded.
    """

    def __init__(self, timeout_s: float, last: Any):
        self.timeout_s = timeout_s
        self.last = last
        super().__init__(timeout_s, last)

    def __str__(self) -> str:
        return f"timed out after {self.timeout_s:g} seconds"


class Unreachable(ChronosError):
    """No Chronos node responds at the URL. Start one, or set CHRONOS_URL to another."""

    def __init__(self, url: str, reason: str):
        self.url = url
        self.reason = reason
        super().__init__(url, reason)

    def __str__(self) -> str:
        return f"no node answers at {self.url}: {self.reason}"
