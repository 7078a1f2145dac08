"""Each run status has a color of its own, in charts and in badges."""

from colorsys import rgb_to_hsv
from itertools import combinations

from analytics.charts.colors import STATUS_COLOR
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
