"""Tests for which Kustomize folders can be imported without building them."""

from __future__ import annotations

import pytest

from engine.core.errors import InvalidDocument
from tests.kit.features.importers import CRONJOB, archive
from tests.kit.imports import plan

LISTING = "kind: Kustomization\nresources: [./a.yaml]\n"
FOLDER = {"base/a.yaml": CRONJOB, "base/kustomization.yaml": LISTING}


def test_a_folder_that_only_lists_its_manifests_is_imported() -> None:
    assert [item.outcome for item in plan("kubernetes", archive(FOLDER))] == ["equal"]


@pytest.mark.parametrize(
    "change",
    [
        {"base/kustomization.yaml": LISTING + "namespace: shop"},
        {"base/kustomization.yaml": "resources: [a.yaml, ../common]"},
        {"base/kustomization.yaml": "resources: ["},
        {"base/unlisted.yaml": CRONJOB},
    ],
)
def test_a_folder_whose_build_could_differ_is_refused(change: dict[str, str]) -> None:
    with pytest.raises(InvalidDocument, match="Kustomize"):
        plan("kubernetes", archive(FOLDER | change))
