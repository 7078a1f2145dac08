"""The recordings of past releases, which `tests/recorders/release` writes."""

import json

from tests.kit.cluster import ROOT

FOLDER = ROOT / "tests" / "data" / "released"


def recorded(release, part):
    return json.loads((FOLDER / release / f"{part}.json").read_text(encoding="utf-8"))
