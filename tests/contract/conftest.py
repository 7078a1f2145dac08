"""Deselects dispatcher tests that do not apply to a protocol, such as TLS for commands."""

from tests.contract.targets import has_method


def _applies(item):
    marker = item.get_closest_marker("target_has")
    return marker is None or has_method(item.callspec.params["server"], *marker.args)


def pytest_collection_modifyitems(items):
    items[:] = filter(_applies, items)
