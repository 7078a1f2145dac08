"""Temporary Django settings, since Django can be configured only once per process."""

from __future__ import annotations

from contextlib import AbstractContextManager
from typing import Any

from django.conf import settings
from django.test.utils import override_settings


def django_settings(**said: Any) -> AbstractContextManager[Any]:
    """Return a context manager that overrides the default Django settings."""
    if not settings.configured:
        settings.configure(ALLOWED_HOSTS=["*"], ROOT_URLCONF="")
    override: AbstractContextManager[Any] = override_settings(**said)
    return override
