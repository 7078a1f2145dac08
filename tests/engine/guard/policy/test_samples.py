"""The built-in policies and their embedded tests."""

from __future__ import annotations

import pytest

from app.features.policies.builtin_policies import FOLDER, load_builtin_policies
from engine.guard.policy.analysis import rule_warnings, unknown_fields
from engine.guard.policy.samples import failed_policy_tests
from engine.model.kinds import KINDS
from engine.model.kinds.policy import PolicySpec


@pytest.mark.parametrize("document", load_builtin_policies(), ids=lambda policy: policy["id"])
def test_a_builtin_policy_passes_its_own_tests(document: dict) -> None:
    written = KINDS["policy"].read(document)
    spec = PolicySpec.model_validate(written.body)
    assert spec.tests
    assert failed_policy_tests(written.name, spec) == []
    assert rule_warnings(spec) == []
    assert unknown_fields(spec) == []
    assert (FOLDER / f"{written.name}.yaml").exists()


def test_a_failing_policy_test_is_reported_with_its_reason() -> None:
    document = next(policy for policy in load_builtin_policies() if policy["id"] == "owner-tag")
    tests = [
        {"document": {"tags": {"owner": "a"}}, "denied": True},
        {"document": {"x": 1}, "denied": True},
    ]
    written = KINDS["policy"].read(document | {"tests": tests})
    problems = failed_policy_tests("a", PolicySpec.model_validate(written.body))
    assert [(problem.field, problem.reason) for problem in problems] == [
        ("tests.0", "is not denied"),
        ("tests.1.document.x", "is not a known field"),
    ]
