"""Files that cannot be imported as they are get an error that names the cause."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from app.features.imports.detection import CRONTAB, detect_source
from engine.core.errors import InvalidDocument
from tests.kit.features.importers import CRONJOB, archive
from tests.kit.imports import plan

TEMPLATE = 'kind: CronJob\nmetadata:\n  name: {{ include "shop.name" . }}-backup\n'
DAG = 'from airflow import DAG\n\nwith DAG("etl") as dag:\n    pass\n'


@pytest.mark.parametrize(
    ("system", "files", "command"),
    [
        (
            "kubernetes",
            {"base/a.yaml": CRONJOB, "prod/kustomization.yaml": ""},
            "kubectl kustomize",
        ),
        ("kubernetes", {"Chart.yaml": "", "templates/a.yaml": CRONJOB}, "helm template"),
        ("kubernetes", {"file": TEMPLATE}, "helm template"),
        ("airflow", {"file": DAG}, "chronosctl import airflow --help"),
        ("airflow", {"etl.py": DAG, "settings.yaml": "a: 1"}, "chronosctl import airflow --help"),
    ],
)
def test_unrendered_files_are_rejected_with_the_command_to_run(
    system: str, files: dict[str, str], command: str
) -> None:
    data = files["file"].encode() if "file" in files else archive(files)
    with pytest.raises(InvalidDocument) as raised:
        plan(system, data)
    assert command in raised.value.problems[0].hint
    assert detect_source(data, "file", CRONTAB) == system


def test_a_helm_template_that_is_valid_yaml_is_refused() -> None:
    (item,) = plan("kubernetes", CRONJOB.replace("busybox", '"{{ .Values.image }}"'))
    assert "helm template" in item.source_job.hint


def test_templates_inside_a_rendered_config_map_are_only_text() -> None:
    config = "kind: ConfigMap\ndata:\n  a: |\n    {{ .Values.a }}\n---\n"
    assert [item.outcome for item in plan("kubernetes", config + CRONJOB)] == ["equal"]


@pytest.mark.parametrize("system", ["kubernetes", "airflow", "github-actions", "eventbridge"])
def test_deep_nesting_is_rejected(system: str) -> None:
    with pytest.raises(InvalidDocument, match="nested more than 100 levels"):
        plan(system, '{"a":' * 600 + "1" + "}" * 600)


def test_linked_timers_are_imported_with_the_recommended_command(tmp_path: Path) -> None:
    units = tmp_path / "system"
    (units / "timers.target.wants").mkdir(parents=True)
    (tmp_path / "dump@.timer").write_text("[Timer]\nOnCalendar=daily\n")
    (units / "own.timer").write_text("[Timer]\nOnCalendar=weekly\n")
    (units / "timers.target.wants/own.timer").symlink_to(units / "own.timer")
    for name in ("dump@a.timer", "dump@b.timer"):
        (units / "timers.target.wants" / name).symlink_to(tmp_path / "dump@.timer")

    def results(flags: str) -> dict[str, str]:
        data = subprocess.check_output(["tar", flags, "-", "-C", str(units), "."])
        jobs = [item.source_job for item in plan("systemd", data)]
        return {job.name: job.hint or job.schedule for job in jobs}

    assert results("-chf") == {
        "own.timer": "weekly",
        "dump@a.timer": "daily",
        "dump@b.timer": "daily",
    }
    without_targets = results("-cf")
    assert without_targets["own.timer"] == "weekly"
    assert "tar -chf" in without_targets["dump@a.timer"]


def test_a_crontab_that_cron_ignores_is_reported() -> None:
    line = "0 3 * * * root /srv/a.sh\n"
    items = plan("crontab", archive({"a": line, "b.cron": line, ".placeholder": "# empty\n"}))
    assert [(item.source_job.name, item.outcome) for item in items][1:] == [("b.cron", "refused")]


def test_a_cronjob_with_an_unrendered_variable_is_refused() -> None:
    text = "kind: CronJob\nmetadata:\n  name: a\n  namespace: ${NAMESPACE}\nspec: {}\n"
    (item,) = plan("kubernetes", text)
    assert "${NAMESPACE} has no value" in item.source_job.reason
    assert "render it first" in item.source_job.hint
