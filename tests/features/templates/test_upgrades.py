"""Tests that jobs from older versions of built-in templates upgrade to the newest."""

from __future__ import annotations

import pytest

from app.api.merge import merged
from app.features.templates.instances import TemplateInstance, job_from_template
from app.features.templates.marketplace import CatalogEntry, built_in
from app.features.templates.upgrade import plan_upgrade
from engine.core.errors import InvalidDocument
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.templates.template import Template
from engine.model.templates.template_document import sample_values, validate_template_values
from tests.kit.jobs import known

OLDER = [(shelf, old) for shelf in built_in() for old in shelf.versions[1:]]


@pytest.mark.parametrize(
    ("shelf", "old"), OLDER, ids=[f"{old.ref}@{old.version}" for _, old in OLDER]
)
def test_a_job_from_an_older_version_upgrades_to_the_newest(
    shelf: CatalogEntry, old: Template
) -> None:
    new = shelf.newest
    references = {
        each.name: each.example
        for each in new.variables
        if each.is_reference(each.example) and old.variable(each.name)
    }
    values = validate_template_values(old, sample_values(old) | references)
    spec, _ = parse_job(job_from_template(old, values))
    instance = TemplateInstance(known("job_a", spec), old.ref, old.version, shelf)
    plan = plan_upgrade(instance, new, {}, {}, Defaults())
    samples = sample_values(new)
    needed_values = {variable.name: samples[variable.name] for variable, _ in plan.needs}
    assert set(needed_values) <= {variable.name for variable in new.variables}
    if needed_values:
        plan = plan_upgrade(instance, new, needed_values, {}, Defaults())
    assert not plan.needs
    assert not plan.conflicts
    upgraded, _ = parse_job(plan.document, instance.job)
    fresh, _ = parse_job(job_from_template(new, validate_template_values(new, samples)))
    assert upgraded.webhook.method == fresh.webhook.method
    assert upgraded.webhook.headers.keys() == fresh.webhook.headers.keys()
    assert upgraded.guarantee == fresh.guarantee


def test_the_form_recovers_all_values_of_each_built_in_template() -> None:
    for shelf in built_in():
        template = shelf.newest
        values = validate_template_values(template, sample_values(template))
        spec, _ = parse_job(job_from_template(template, values))
        instance = TemplateInstance(known("job_a", spec), template.ref, template.version, shelf)
        plan = plan_upgrade(instance, template, {}, {}, Defaults(), adopt_edits=True)
        assert (plan.needs, plan.changes) == ([], []), template.ref


def test_a_stored_token_is_not_sent_to_another_server() -> None:
    (shelf,) = (shelf for shelf in built_in() if shelf.newest.name == "grafana-annotation")
    template = shelf.newest
    names = {variable.type: variable.name for variable in template.variables}
    values = validate_template_values(template, sample_values(template))
    spec, _ = parse_job(job_from_template(template, values))
    instance = TemplateInstance(known("job_a", spec), template.ref, template.version, shelf)
    moved = {names["url"]: "https://other.example.org"}
    with pytest.raises(InvalidDocument, match="was given for another server"):
        plan_upgrade(instance, template, moved, {}, Defaults())
    assert plan_upgrade(
        instance, template, moved | {names["secret"]: "new"}, {}, Defaults()
    ).changes


def job_of_a_removed_version(name: str, **edits: object) -> tuple[TemplateInstance, Template]:
    (shelf,) = (shelf for shelf in built_in() if shelf.newest.name == name)
    template = shelf.newest
    document = job_from_template(
        template, validate_template_values(template, sample_values(template))
    )
    spec, _ = parse_job(merged(document, edits))
    return TemplateInstance(known("job_a", spec), template.ref, "0.9.0", shelf), template


def test_without_its_version_every_difference_of_a_job_is_a_conflict() -> None:
    instance, new = job_of_a_removed_version("postgres-backup", description="Ours", timeout="7m")
    assert instance.state == "upgradable"
    assert set(plan_upgrade(instance, new, {}, {}, Defaults()).conflicts) == {
        "description",
        "timeout",
    }
    plan = plan_upgrade(instance, new, {}, {"description": "mine", "*": "theirs"}, Defaults())
    assert (plan.conflicts, plan.document["description"]) == ([], "Ours")
    assert plan.document["timeout"] != "7m"
    assert plan.document["tags"]["chronos-template-version"] == new.version


def test_a_credential_without_a_variable_is_not_sent_to_another_server() -> None:
    webhook = {"headers": {"X-Api-Key": "of-the-old-version"}}
    instance, new = job_of_a_removed_version("grafana-annotation", webhook=webhook)
    names = {variable.type: variable.name for variable in new.variables}
    moved = {names["url"]: "https://other.example.org", names["secret"]: "new"}
    sides = {"webhook.headers.X-Api-Key": "mine", "*": "theirs"}
    with pytest.raises(InvalidDocument, match="was given for another server"):
        plan_upgrade(instance, new, moved, sides, Defaults())
    assert not plan_upgrade(instance, new, moved, {"*": "theirs"}, Defaults()).conflicts
