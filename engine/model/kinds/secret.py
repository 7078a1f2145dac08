"""Secrets: values that jobs refer to by name, and that are never shown."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field, SecretStr, field_validator

from engine.core import limits
from engine.model.credentials.hosts import read_host
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description


@kind("secret", plural="secrets")
class SecretSpec(Spec):
    """A confidential value for a job's target. Jobs refer to it as `${secret:NAME}`."""

    value: SecretStr
    """The secret's value. Write-only."""
    description: Description = ""
    hosts: Annotated[tuple[str, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The hosts to which the secret may be sent, such as api.example.com, *.example.com or
    10.0.0.1:8443. If empty, any host."""

    @field_validator("value")
    @classmethod
    def _is_usable(cls, value: SecretStr) -> SecretStr:
        text = value.get_secret_value()
        if not text:
            raise ValueError("is empty")
        if len(text.encode(errors="replace")) > limits.SECRET.maximum:
            raise ValueError(f"is longer than {limits.SECRET.maximum} bytes")
        if "\x00" in text:
            raise ValueError("holds a NUL character")
        return value

    @field_validator("hosts")
    @classmethod
    def _are_hosts(cls, hosts: tuple[str, ...]) -> tuple[str, ...]:
        for text in hosts:
            read_host(text)
        return hosts
