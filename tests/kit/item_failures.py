"""Injects an error for one item, and collects what the code under test reports."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from engine.core.containment import ItemFailures

REASON = "RuntimeError: injected"


def failing_when(function: Callable[..., Any], condition: Callable[..., Any]) -> Any:
    """Wrap `function` so that it raises for arguments that meet `condition`."""

    def wrapper(*args: Any, **kwargs: Any) -> Any:
        if condition(*args):
            raise RuntimeError("injected")
        return function(*args, **kwargs)

    return wrapper


class Injector:
    """Makes functions fail for one item, and records the item failures of all threads."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch):
        self._monkeypatch = monkeypatch
        self.reported: list[tuple[str, str]] = []
        record = ItemFailures.record_failure

        def spy(failures: ItemFailures, kind: str, name: str, error: BaseException) -> None:
            self.reported.append((kind, name))
            record(failures, kind, name, error)

        monkeypatch.setattr(ItemFailures, "record_failure", spy)

    def fail(self, owner: Any, name: Any, when: Callable[..., Any]) -> None:
        """Patch an attribute or dict entry to raise for arguments that meet `when`."""
        if isinstance(owner, dict):
            self._monkeypatch.setitem(owner, name, failing_when(owner[name], when))
        else:
            self._monkeypatch.setattr(owner, name, failing_when(getattr(owner, name), when))
