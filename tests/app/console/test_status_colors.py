"""Each run status has a color of its own, in charts and in badges."""

from colorsys import rgb_to_hsv
from itertools import combinations
from pathlib import Path

import numpy as np
import pytest

from analytics.charts.colors import GREY, PALETTE, STATUS_COLOR
from app.console.widgets.format import status_color
from engine.model.runs.execution import Status


def hue_of(color):
    return 360 * rgb_to_hsv(*bytes.fromhex(color[1:]))[0]


def test_the_colors_of_statuses_are_far_apart_in_charts():
    colors = {status: color for status, color in STATUS_COLOR.items() if status != "pending"}
    assert STATUS_COLOR["pending"] not in colors.values()  # it is grey, which has no hue
    for first, second in combinations(colors, 2):
        degrees = abs(hue_of(colors[first]) - hue_of(colors[second]))
        assert min(degrees, 360 - degrees) > 20, (first, second)


def test_no_two_statuses_share_a_badge_color():
    assert len({status_color(status.value) for status in Status}) == len(Status)


@pytest.mark.parametrize("state", ["failed", "missed", "skipped", "open", "queued"])
def test_unsuccessful_work_has_the_color_of_its_status(state: str) -> None:
    status = {"open": "running", "queued": "pending"}.get(state, state)
    css = (Path(__file__).parents[3] / "pages/work/grid_view/grid.css").read_text()
    assert f".{state} {{\n  background-color: {STATUS_COLOR[status].lower()}" in css


VISION = {  # Machado, Oliveira and Fernandes (2009), at full severity
    "normal": np.eye(3),
    "protanopia": [[0.152, 1.053, -0.205], [0.115, 0.786, 0.099], [-0.004, -0.048, 1.052]],
    "deuteranopia": [[0.367, 0.861, -0.228], [0.280, 0.673, 0.047], [-0.012, 0.043, 0.969]],
    "tritanopia": [[1.256, -0.077, -0.179], [-0.078, 0.931, 0.148], [0.005, 0.691, 0.304]],
}
TO_CONES = [[0.4122, 0.5363, 0.0514], [0.2119, 0.6807, 0.1074], [0.0883, 0.2817, 0.63]]
TO_OKLAB = [[0.2105, 0.7936, -0.0041], [1.978, -2.4286, 0.4506], [0.0259, 0.7828, -0.8087]]


@pytest.mark.parametrize("vision", VISION)
def test_series_colors_differ_for_color_blind_readers(vision: str) -> None:
    def seen(color: str) -> np.ndarray:
        rgb = np.array([*bytes.fromhex(color[1:])]) / 255
        linear = np.where(rgb <= 0.04045, rgb / 12.92, ((rgb + 0.055) / 1.055) ** 2.4)
        return TO_OKLAB @ np.cbrt(TO_CONES @ np.clip(VISION[vision] @ linear, 0, 1))

    for one, other in combinations((*PALETTE[:8], GREY, STATUS_COLOR["failed"]), 2):
        # 0.02 is just noticeable.
        assert np.linalg.norm(seen(one) - seen(other)) > 0.08, (one, other)
