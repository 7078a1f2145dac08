"""The lines of a small chart."""

import pytest

from app.console.panel.small_chart import Point, SmallChart, small_chart


def lines(values, **options):
    points = [Point(*point) for point in enumerate(values)]
    _, _, plot = small_chart(SmallChart(points=points, description="x", tone="warn", **options))
    paths = (path[1] for path in plot[2][2:])
    return [(path["class"].split()[-1], path["d"].count("L")) for path in paths]


def test_only_the_change_and_the_step_to_it_have_a_color():
    values = [1, 1, 1, 5, 5, 1, 1]
    assert lines(values, changed_at=3) == [("calm", 2), ("warn", 4), ("warn", 0)]
    ended = lines(values, changed_at=3, ended_at=4)
    assert ended == [("calm", 2), ("warn", 2), ("calm", 2), ("calm", 0)]


@pytest.mark.parametrize("values", [[0], [0, 0], [-3, 2], [1e300, 0]])
def test_odd_values_stay_inside_the_plot(values):
    points = [Point(*point) for point in enumerate(values)]
    _, _, plot = small_chart(SmallChart(points=points, description="x"))
    x, y = map(float, plot[2][-1][1]["d"].removeprefix("M").removesuffix("h0").split())
    assert x == 100
    assert 0 <= y <= 100
