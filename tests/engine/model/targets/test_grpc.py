"""Validation of the job options for gRPC targets."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from tests.kit.jobs import spec


def dispatched(**options: Any) -> dict[str, Any]:
    document = {"url": "grpc://host:81", "method": "a.B/C", **options}
    return {"webhook": None, "dispatch": {"type": "grpc", "grpc": document}}


def test_the_history_shows_the_method() -> None:
    assert spec(**dispatched()).url == "grpc://host:81/a.B/C"


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"method": "a.B.C"}, "pattern"),
        ({"body": "{name: 1}"}, "is not JSON"),
        ({"headers": {"grpc-timeout": "1S"}}, "not a valid metadata key"),
        ({"headers": {"a b": "1"}}, "not a valid metadata key"),
        ({"headers": {"a": "ü"}}, "ASCII"),
        ({"descriptors": "x"}, "is not base64"),
    ],
)
def test_invalid_options_are_rejected(options: dict[str, Any], reason: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec(**dispatched(**options))
    (problem,) = refused.value.problems
    assert reason in str(problem)


def test_a_secret_reference_may_replace_a_number_in_the_body() -> None:
    spec(**dispatched(body='{"pin": ${secret:pin}, "name": "${secret:name}"}'))
