"""Links with which a notification's recipient acknowledges an incident without an API key.

A link is valid for one incident until it is acknowledged, and identifies the channel that it was
sent to.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import orjson

from app.node.keyring import Keyring, KeyringError
from engine.model.incident import Incident

PATH: Final = "/answer/"
_LABEL: Final = "answer"


class AcknowledgementToken(NamedTuple):
    """The content of an acknowledgement link.

    `openings` is the number of times that the incident had opened when the link was sent.
    """

    incident: str
    openings: int
    channel: str


def acknowledgement_path(keyring: Keyring, incident: Incident, channel: str) -> str:
    """Return the REST API path that acknowledges an incident.

    Args:
        keyring: the cluster's keyring. It has a key, because the channel's address is encrypted.
        incident: the open incident.
        channel: the key of the channel that is being notified.
    """
    payload = orjson.dumps(
        [*AcknowledgementToken(incident.id, incident.openings, channel)]
    ).decode()
    return PATH + keyring.seal(payload, _LABEL, for_urls=True)


def parse_acknowledgement_token(token: str, keyring: Keyring) -> AcknowledgementToken | None:
    """Decrypt the token of an acknowledgement link, or return None if it is invalid."""
    try:
        return AcknowledgementToken(*orjson.loads(keyring.open_token(token, _LABEL)))
    except KeyringError, ValueError:
        return None
