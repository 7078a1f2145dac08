"""A run's inputs are inserted into its request as data, never as code."""

import json

import pytest

from engine.core.errors import InvalidDocument
from engine.model.expressions.errors import ExpressionError
from engine.model.jobs.document import parse_job
from engine.model.runs.change import job_with_change
from engine.model.runs.inputs import evaluate_request, expression_problems
from engine.model.targets import options_of
from tests.kit.jobs import known

CONTEXT = {"inputs": {"day": "2026-01-31", "odd": 'a"b&c d\n'}, "item": {"id": 7}}


def spec_of(**target):
    return parse_job({"name": "load", "schedule": "@daily", **target})[0]


def sent(spec):
    return job_with_change(known("job_a", spec), evaluate_request(spec, CONTEXT)).spec


def test_inputs_are_escaped_for_each_part_of_a_webhook():
    webhook = sent(
        spec_of(
            webhook={
                "url": "http://h/runs/${{ inputs.day }}?odd=${{ inputs.odd }}",
                "method": "POST",
                "headers": {"X-Day": "${{ inputs.day }}"},
                "body": '{"odd": "${{ inputs.odd }}", "item": ${{ item }}}',
            }
        )
    ).webhook
    assert webhook.url == "http://h/runs/2026-01-31?odd=a%22b%26c%20d%0A"
    assert webhook.headers == {"X-Day": "2026-01-31"}
    assert json.loads(webhook.body) == {"odd": 'a"b&c d\n', "item": {"id": 7}}


def test_inputs_are_inserted_into_the_options_of_other_protocols():
    command = {"run": 'load "$DAY"', "env": {"DAY": "${{ inputs.day }}"}}
    target = sent(spec_of(dispatch={"type": "command", "command": command})).target
    assert target.options["env"] == {"DAY": "2026-01-31"}


def test_a_request_without_expressions_is_sent_as_it_is():
    assert evaluate_request(spec_of(webhook={"url": "http://h/${secret:a}"}), CONTEXT) is None


@pytest.mark.parametrize(
    ("target", "field"),
    [
        ({"webhook": {"url": "http://${{ inputs.day }}/a"}}, "url"),
        ({"webhook": {"url": "http://h/", "body": "${{ inputs. }}"}}, "body"),
        ({"dispatch": {"type": "command", "command": {"run": "rm ${{ inputs.day }}"}}}, "run"),
        (
            {
                "dispatch": {
                    "type": "sql",
                    "sql": {"url": "postgresql://h/a", "statement": "SELECT ${{ inputs.day }}"},
                }
            },
            "statement",
        ),
    ],
)
def test_expressions_are_not_allowed_in_code_or_host_names(target, field):
    assert [problem.field for problem in expression_problems(spec_of(**target))] == [field]


def test_an_invalid_or_missing_input_is_rejected():
    with pytest.raises(ExpressionError, match="X-Odd would have a line break"):
        sent(spec_of(webhook={"url": "http://h", "headers": {"X-Odd": "${{ inputs.odd }}"}}))
    with pytest.raises(ExpressionError, match="inputs has no week"):
        sent(spec_of(webhook={"url": "http://h/${{ inputs.week }}"}))


def test_a_url_may_not_contain_spaces_outside_expressions():
    with pytest.raises(InvalidDocument):
        spec_of(webhook={"url": "http://h/a b"})


def test_a_stored_job_does_not_pass_a_value_to_a_shell():
    container = {"image": "i", "command": "env A=b /bin/sh -ec 'load ${{ inputs.day }}'"}
    with pytest.raises(ExpressionError, match="in a shell script"):
        sent(spec_of(dispatch={"type": "container", "container": container}))


@pytest.mark.parametrize(("name", "is_valid"), [("day", True), ("odd", False)])
def test_the_namespace_of_a_manifest_is_checked_with_its_value(name, is_valid):
    pod = {"spec": {"containers": [{"name": "c", "image": "i"}]}}
    metadata = {"namespace": "${{ inputs." + name + " }}"}
    manifest = {"kind": "PodTemplate", "metadata": metadata, "template": pod}
    options = {"url": "https://h", "manifest": manifest}
    target = sent(spec_of(dispatch={"type": "kubernetes", "kubernetes": options})).target
    assert options_of(target).has_valid_namespace is is_valid
