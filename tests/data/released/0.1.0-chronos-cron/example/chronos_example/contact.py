"""Contacts: whom to call about a service."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field

from engine.model.kinds import Spec, kind


@kind("contact", plural="contacts")
class Contact(Spec):
    """Whom to call about a service."""

    phone: Annotated[str, Field(pattern=r"^\+?[0-9 ]{3,20}$", description="Such as +49 30 1234.")]
    services: Annotated[tuple[str, ...], Field(max_length=100)] = ()
