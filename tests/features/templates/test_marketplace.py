"""Tests for each built-in template, and for searching them."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from streamlit.material_icon_names import ALL_MATERIAL_ICONS

from app.features.templates.instances import job_from_template, origin_tags
from app.features.templates.marketplace import FOLDER, CatalogEntry, built_in, by_name, search
from app.features.templates.redaction import redact_template_secrets, template_secrets
from app.features.templates.template_form import fill_template
from app.formats.definitions import read_yaml
from app.formats.document import write_yaml
from engine.core.errors import InvalidDocument
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.templates.template import (
    CATEGORIES,
    FEATURED,
    Template,
    VariableType,
    version_order,
)
from engine.model.templates.template_document import (
    parse_template,
    sample_values,
    template_document,
    validate_template_values,
)
from engine.model.templates.template_rendering import placeholders
from tests.kit.sizes import sampled

CATALOG = {shelf.newest.ref: shelf for shelf in built_in()}
ALL_VERSIONS = [template for shelf in built_in() for template in shelf.versions]
FEATURED_REFS = sorted(ref for ref, shelf in CATALOG.items() if FEATURED in shelf.newest.tags)


def test_each_category_has_at_least_four_templates() -> None:
    counts = dict.fromkeys(CATEGORIES, 0)
    for shelf in built_in():
        counts[shelf.newest.category] += 1
    assert min(counts.values()) >= 4
    assert sum(counts.values()) >= 40


@pytest.mark.parametrize("ref", sorted(CATALOG))
def test_a_file_is_named_after_its_template_and_lists_the_newest_first(ref: str) -> None:
    shelf = CATALOG[ref]
    assert (FOLDER / f"{ref}.yaml").is_file()
    assert {template.ref for template in shelf.versions} == {ref}
    numbers = [version_order(template.version) for template in shelf.versions]
    assert numbers == sorted(numbers, reverse=True, key=lambda number: number or ())
    assert len(set(numbers)) == len(numbers)
    assert all(template.changes for template in shelf.versions[:-1])


@pytest.mark.parametrize(
    "template", ALL_VERSIONS, ids=lambda template: f"{template.ref}@{template.version}"
)
def test_a_template_renders_a_valid_job_from_defaults_and_examples(template: Template) -> None:
    values = validate_template_values(template, sample_values(template))
    spec, _ = parse_job(job_from_template(template, values))
    assert spec.name == template.name
    assert "{{" not in re.sub(r"\$\{\{ (inputs\.|run\.|has\()", "", repr(spec))
    assert template.icon in ALL_MATERIAL_ICONS
    assert template.description
    assert template.documentation


@pytest.mark.parametrize(
    "template",
    sampled(ALL_VERSIONS, quick=8),
    ids=lambda template: f"{template.ref}@{template.version}",
)
def test_a_template_survives_export_and_import(template: Template) -> None:
    (document,) = read_yaml(write_yaml(template_document(template)))
    assert parse_template(document) == template


@pytest.mark.parametrize(
    "template",
    sampled([template for template in ALL_VERSIONS if "webhook" in template.job], quick=8),
    ids=lambda template: f"{template.ref}@{template.version}",
)
def test_secrets_appear_only_in_the_webhook_and_are_redacted(template: Template) -> None:
    secret = "Zq9" * 12
    values = sample_values(template)
    for variable in template.variables:
        if variable.type is VariableType.SECRET:
            values[variable.name] = secret
    document = job_from_template(template, values)
    other_fields = {key: value for key, value in document.items() if key != "webhook"}
    assert secret not in repr(other_fields)
    assert secret not in repr(redact_template_secrets(document, template_secrets(template, values)))


def test_featured_templates_are_listed_first() -> None:
    refs = [shelf.newest.ref for shelf in search(built_in())]
    assert refs[: len(FEATURED_REFS)] == FEATURED_REFS
    assert len(FEATURED_REFS) >= 20


def test_a_template_is_tested_with_its_real_program_or_marked_as_untested() -> None:
    modules = ["test_programs_integration.py", "test_data_integration.py", "backup_subjects.py"]
    modules += ["test_ray_integration.py", "test_slurm_integration.py"]
    tests = "".join(Path(__file__).with_name(name).read_text() for name in modules)
    tested = {ref for ref in CATALOG if f'"{ref}"' in tests}
    assert tested == {ref for ref, shelf in CATALOG.items() if "untested" not in shelf.newest.tags}


def test_featured_templates_list_requirements_and_keep_values_out_of_scripts() -> None:
    for ref in FEATURED_REFS:
        template = CATALOG[ref].newest
        fields = [path for path, _ in placeholders(template.job, ())]
        assert template.requirements, ref
        assert not [path for path in fields if path.endswith((".run", ".input"))], ref


@pytest.mark.parametrize("ref", FEATURED_REFS)
def test_a_featured_template_needs_only_its_required_values(ref: str) -> None:
    template = CATALOG[ref].newest
    given = {item.name: item.example for item in template.variables if item.required}
    spec, _ = parse_job(job_from_template(template, validate_template_values(template, given)))
    assert spec.retry_policy.max_attempts == 1


@pytest.mark.parametrize("directory", ["", " ", "-delete", "relative", "/tmp\n/etc"])
def test_a_directory_must_be_one_absolute_path(directory: str) -> None:
    template = CATALOG["maintenance/delete-old-files"].newest
    with pytest.raises(InvalidDocument) as caught:
        validate_template_values(template, {"directory": directory})
    assert [problem.field for problem in caught.value.problems] == ["values.directory"]


def test_a_url_with_a_secret_is_not_stored_in_tags() -> None:
    template = CATALOG["monitoring/http-health-check"].newest
    values = {"endpoint_url": "https://example.org/?token=abc", "tries": 5}
    tags = origin_tags(template, validate_template_values(template, values))
    assert tags["chronos-template-values"] == "tries=5"


@pytest.mark.parametrize(
    ("words", "ref"),
    [
        ("slack", "notification/slack-message"),
        ("vault token", "security/vault-renew-token"),
        ("PURGE cdn", "maintenance/cloudflare-purge-cache"),
        ("postgres backup", "backup/postgres-backup"),
        ("mariadb dump", "backup/mysql-backup"),
        ("let's encrypt", "security/certbot-renew"),
        ("ssl expiry", "security/certificate-expiry"),
        ("remove old files", "maintenance/delete-old-files"),
        ("no such words", None),
    ],
)
def test_search_finds_templates_by_common_terms(words: str, ref: str | None) -> None:
    results: list[CatalogEntry] = search(built_in(), q=words)
    assert (results[0].newest.ref if results else None) == ref


def test_the_examples_in_the_manual_are_valid() -> None:
    page = (FOLDER.parents[1] / "docs" / "scheduling" / "templates.md").read_text("utf-8")
    job, template = (read_yaml(block.split("```")[0])[0] for block in page.split("```yaml\n")[1:])
    assert job.pop("kind") == "job"
    assert fill_template(by_name(built_in()), job, None, Defaults())[0]["schedule"]
    assert template.pop("kind") == "template"
    assert parse_template(template).ref == "monitoring/shop-is-up"
