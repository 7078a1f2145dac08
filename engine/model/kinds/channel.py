"""Notification channels. The scheme of a channel's address selects the delivery method."""

from __future__ import annotations

import re
from difflib import get_close_matches
from typing import Annotated, Any, Final
from urllib.parse import unquote, urlsplit

from pydantic import Field, SecretStr, field_validator, model_validator

from engine.core import limits
from engine.core.errors import Problem
from engine.core.extensions import extension_names
from engine.model.credentials.redaction import HIDDEN
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description

GLOBAL_CHANNEL_NAMESPACE: Final = "default"
"""The namespace whose channels are notified about all jobs, unless an alert rule says otherwise."""
SCHEMES: Final = (
    *("smtp", "smtps", "http", "https", "pagerduty"),
    *(
        f"{service}+{transport}"
        for service in ("alertmanager", "discord", "ntfy", "slack", "teams", "telegram", "webpush")
        for transport in ("http", "https")
    ),
    "pagerduty+http",
)
"""The built-in address schemes. The node passes others to an extension or to Apprise."""
SIMILAR_APPRISE_SCHEMES: Final = ("httpsms", "smpp", "smpps", "telegram")
"""Schemes that look like a misspelled built-in one, but are not."""
MAIL_TLS_MODES: Final = ("auto", "required", "unverified", "off")
SUBJECT_FIELDS: Final = ("title", "job", "namespace", "host", "target", "date", "cause")
SUBJECT_FIELD: Final = re.compile(rf"\{{({'|'.join(SUBJECT_FIELDS)})\}}")
_FIELD_LIST: Final = ", ".join(f"{{{name}}}" for name in SUBJECT_FIELDS)
_AUTO_TLS_ALIASES: Final = ("verify", "verified", "starttls", "true")
_SCHEME: Final = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*)://[^\s]+")
_PUBLIC_HOST_SCHEMES: Final = re.compile(r"(?:[a-z]+\+)?https?|smtps?")
"""URL schemes whose host is safe to show. Other schemes may have a token in that position."""
_PLUS_FOR_SPACE: Final = re.compile(
    r"(?:(?<=,)|(?<=%2C))\+(?!\d)|\+(?=(?:(?!%40)[^@])*?(?:<|%3C))", re.IGNORECASE
)
"""A plus sign that is not part of an email address: after a comma, or in a display name."""


@kind("channel", plural="channels")
class ChannelSpec(Spec):
    """A destination for notifications, such as email, Slack or PagerDuty.

    The address can be `smtp://user:password@host:587?to=ops@example.com`,
    `https://hooks.slack.com/...`, any webhook URL, `pagerduty://KEY`,
    `alertmanager+http://host:9093`, or an Apprise URL.
    """

    address: SecretStr
    """Where notifications are sent: smtp://user:password@host:587?to=ops@example.com, a Slack or
    other webhook URL, pagerduty://KEY, alertmanager+http://host:9093, or an Apprise URL.
    Write-only."""
    where: Annotated[str, Field(json_schema_extra={"readOnly": True})] = ""
    """The part of the channel's address that is not secret. Read-only."""
    description: Description = ""
    subject: Annotated[
        str,
        Field(
            max_length=200,
            description=f"The subject of alerts, in which these are replaced: {_FIELD_LIST}.",
        ),
    ] = ""
    reports_only: bool = False
    """Send no alerts to the channel, unless an alert rule names it."""

    @field_validator("subject")
    @classmethod
    def _has_known_fields(cls, text: str) -> str:
        if unknown := re.search(r"\{\w*\}|[{}]", SUBJECT_FIELD.sub("", text)):
            raise ValueError(f"{unknown[0]} is not a field; use {_FIELD_LIST}")
        return text

    def new_problems(self) -> list[Problem]:
        """Return a problem if the scheme or the TLS mode of the address is mistyped."""
        address = self.address.get_secret_value()
        reason = scheme_error(address) or _tls_error(address.strip())
        return [Problem("address", reason)] if reason else []

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces about whose jobs the channel is notified."""
        return ("",) if namespace == GLOBAL_CHANNEL_NAMESPACE else (namespace,)

    @model_validator(mode="before")
    @classmethod
    def _derive_where(cls, given: Any) -> Any:
        if not isinstance(given, dict) or given.get("address", HIDDEN) == HIDDEN:
            return given
        return given | {"where": redacted_channel_address(str(given["address"]))}


def scheme_error(address: str) -> str:
    """Return why the scheme of a channel's address is mistyped, or "" if it may be valid.

    Loading Apprise takes seconds, so a scheme that resembles no built-in one is left to it.

    >>> scheme_error("smpt://mail.example.com"), scheme_error("tgram://token/1")
    ('smpt:// is not a known scheme; did you mean smtp://?', '')
    """
    match = _SCHEME.match(address.strip())
    scheme = match[1].lower() if match else ""
    if not scheme or scheme in (
        *SCHEMES,
        *SIMILAR_APPRISE_SCHEMES,
        *extension_names("chronos.channels"),
    ):
        return ""
    cutoff = 0 if "+" in scheme else 0.75  # no scheme of Apprise has a plus sign
    similar = get_close_matches(scheme, SCHEMES, n=1, cutoff=cutoff)
    return f"{scheme}:// is not a known scheme; did you mean {similar[0]}://?" if similar else ""


def redacted_channel_address(address: str) -> str:
    """Return a channel's address without its secret parts.

    >>> redacted_channel_address("smtp://me:pass@mail.example.com:587?to=ops@example.com")
    'smtp://mail.example.com to ops@example.com'
    >>> redacted_channel_address("https://hooks.slack.com/services/T0/B0/x"), redacted_channel_address("tgram://token/1")
    ('https://hooks.slack.com', 'tgram')
    """
    address = address.strip()
    match = _SCHEME.fullmatch(address)
    if len(address) > limits.CHANNEL_ADDRESS.maximum:
        raise ValueError(limits.CHANNEL_ADDRESS.reason)
    if match is None:
        raise ValueError(
            "is not a valid address; write https://..., smtp://host?to=..., or another URL"
        )
    scheme = match[1].lower()
    if not _PUBLIC_HOST_SCHEMES.fullmatch(scheme):
        return scheme
    parts = urlsplit(address)
    people = ", ".join(mail_parameter(address, "to")) if scheme.startswith("smtp") else ""
    return f"{scheme}://{parts.hostname or ''}" + (f" to {people}" if people else "")


def mail_parameter(address: str, name: str) -> list[str]:
    """Return the values of a query parameter, such as `to`, in an email channel's address.

    >>> mail_parameter("smtp://host?to=a+b@example.com,+Ann+Lee+<c+d@example.com>", "to")
    ['a+b@example.com, Ann Lee <c+d@example.com>']
    """
    pairs = (pair.partition("=") for pair in urlsplit(address).query.split("&"))
    return [
        unquote(_PLUS_FOR_SPACE.sub(" ", text)) for key, _, text in pairs if key == name and text
    ]


def mail_tls_mode(address: str) -> str:
    """Return an email channel's TLS mode. Other values, such as a stored `true`, mean `auto`."""
    return next((mode for mode in mail_parameter(address, "tls") if mode in MAIL_TLS_MODES), "auto")


def _tls_error(address: str) -> str:
    if not address.lower().startswith(("smtp:", "smtps:")):
        return ""
    for mode in mail_parameter(address, "tls"):
        if (
            mode not in MAIL_TLS_MODES
            and mode.lower() not in _AUTO_TLS_ALIASES
            and (similar := get_close_matches(mode.lower(), MAIL_TLS_MODES))
        ):
            return f"tls={mode} is not a known mode; did you mean tls={similar[0]}?"
    return ""
