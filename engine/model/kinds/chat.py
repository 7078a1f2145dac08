"""Chat integrations: the secrets that authenticate commands from Slack and Teams."""

from __future__ import annotations

from base64 import b64decode
from typing import Literal, Self

from pydantic import SecretStr, model_validator

from engine.model.credentials.redaction import HIDDEN
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description


# Anyone who knows the secret can impersonate every chat user, so writing it requires the permission
# to grant any role.
@kind("chat", plural="chats", is_global=True, guard="admin:roles")
class ChatSpec(Spec):
    """A Slack or Teams integration from which users run commands with their own permissions.

    One service can have several entries, so that you can rotate its secret: the new secret is
    accepted alongside the old one until you delete that.
    """

    service: Literal["slack", "teams"]
    """The chat service."""
    secret: SecretStr
    """The Slack app's signing secret, or the security token of the Teams outgoing webhook.
    Write-only."""
    description: Description = ""

    @model_validator(mode="after")
    def _is_usable(self) -> Self:
        secret = self.secret.get_secret_value()
        if not secret:
            raise ValueError("secret is empty")
        if self.service == "teams" and secret != HIDDEN:
            try:
                b64decode(secret, validate=True)
            except ValueError:
                raise ValueError(
                    "secret is not a Teams security token, which must be base64"
                ) from None
        return self
