"""Recognizes source files that their own tool must evaluate before they can be imported."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final, NamedTuple

from app.features.imports.importers.files import ImportFile
from app.formats.document import parse
from engine.core.errors import InvalidDocument, Problem

HELM_EXPRESSION: Final = re.compile(
    r"\{\{[^{}\n]{0,200}(?:\.(?:Values|Release|Chart|Capabilities)\b|\binclude \")"
)
HELM_HINT: Final = (
    "render the chart, and import the result: helm template RELEASE CHART > cronjobs.yaml"
)
PLACEHOLDER: Final = re.compile(r"\$\{[^}]*\}|\$\(?\w+\)?|\{\{.*?\}\}")
"""A variable of a templating tool, in a field in which Kubernetes expands none."""
PLACEHOLDER_HINT: Final = "render it first, for example with envsubst, and import the result"
_KUSTOMIZATIONS: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_AIRFLOW_IMPORT: Final = re.compile(r"^(?:from|import) airflow\b", re.MULTILINE)


class UnrenderedInput(NamedTuple):
    """Why files cannot be imported as they are, and the importer that reads their output."""

    system: str
    problem: Problem


def find_unrendered(files: Sequence[ImportFile]) -> UnrenderedInput | None:
    """Return the first Kustomize folder, Helm template or Airflow DAG source in the files."""
    has_export = len(files) > 1 and any(file.name.endswith(".json") for file in files)
    for file in files:
        path, text = PurePosixPath(file.name), file.data.decode(errors="replace")
        if path.name in _KUSTOMIZATIONS and not _only_lists_files(path, text, files):
            reason = "is part of a Kustomize folder, whose patches can change any manifest"
            hint = "build it, and import the result: kubectl kustomize FOLDER > cronjobs.yaml"
            return UnrenderedInput("kubernetes", Problem(file.name, reason, hint))
        if path.name == "Chart.yaml":
            reason = "is part of a Helm chart, whose templates have no values yet"
            return UnrenderedInput("kubernetes", Problem(file.name, reason, HELM_HINT))
        if (len(files) == 1 or path.suffix in (".yaml", ".yml")) and _is_helm_template(text):
            reason = "is a Helm template, which has no values yet"
            return UnrenderedInput("kubernetes", Problem(file.name, reason, HELM_HINT))
        is_candidate = len(files) == 1 or (path.suffix == ".py" and not has_export)
        if is_candidate and _AIRFLOW_IMPORT.search(text):
            reason = "is the Python source of an Airflow DAG, which only Airflow can evaluate"
            hint = (
                "export the DAGs from Airflow's database, with the command that "
                "chronosctl import airflow --help shows"
            )
            return UnrenderedInput("airflow", Problem(file.name, reason, hint))
    return None


def _only_lists_files(path: PurePosixPath, text: str, files: Sequence[ImportFile]) -> bool:
    """Return whether building a kustomization would give exactly the other files, unchanged."""
    try:
        documents = parse(text, path.name, allow_ambiguous=True)
    except InvalidDocument:
        return False
    match documents:
        case [{"resources": [*resources], **rest}] if rest.keys() <= {"apiVersion", "kind"}:
            paths = {PurePosixPath(file.name) for file in files} - {path}
            manifests = {other for other in paths if other.suffix in (".yaml", ".yml", ".json")}
            return manifests == {path.parent / str(resource) for resource in resources}
    return False


def _is_helm_template(text: str) -> bool:
    """Return whether Helm expressions are what keeps a text from being YAML."""
    if not HELM_EXPRESSION.search(text):
        return False
    try:
        parse(text, "", allow_ambiguous=True)
    except InvalidDocument:
        return True
    return False
