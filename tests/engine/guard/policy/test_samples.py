"""The policies that come with Chronos, by the tests that they carry."""

from __future__ import annotations

import pytest

from app.features.policies.builtin_policies import FOLDER, load_builtin_policies
from engine.guard.policy.analysis import rule_warnings, unknown_fields
from engine.guard.policy.samples import failed_policy_tests
from engine.model.kinds import KINDS
from engine.model.kinds.policy import PolicySpec


@pytest.mark.parametrize("document", load_builtin_policies(), ids=lambda one: one["id"])
def test_a_policy_of_the_library_does_what_its_tests_say(document: dict) -> None:
    written = KINDS["policy"].read(document)
    spec = PolicySpec.model_validate(written.body)
    assert spec.tests
    assert failed_policy_tests(written.name, spec) == []
    assert rule_warnings(spec) == []
    assert unknown_fields(spec) == []
    assert (FOLDER / f"{written.name}.yaml").exists()


def test_a_test_that_fails_says_which_and_why() -> None:
    document = next(one for one in load_builtin_policies() if one["id"] == "owner-tag")
    tests = [
        {"document": {"tags": {"owner": "a"}}, "denied": True},
        {"document": {"x": 1}, "denied": True},
    ]
    written = KINDS["policy"].read(document | {"tests": tests})
    found = failed_policy_tests("a", PolicySpec.model_validate(written.body))
    assert [(one.field, one.reason) for one in found] == [
        ("tests.0", "is not denied"),
        ("tests.1.document.x", "is not a known field"),
    ]
