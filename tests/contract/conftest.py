"""Deselects dispatcher tests that do not apply to a protocol, such as TLS for commands."""

from tests.contract.targets import has_method


def _applies(item):
    marker = item.get_closest_marker("target_has")
    return marker is None or has_method(item.callspec.params["server"], *marker.args)


def _repeats_the_full_size(item):
    """A small case of a test that needs a server would run in the same suite as the full one."""
    size = item.callspec.params.get("size") if hasattr(item, "callspec") else None
    return size == "quick" and item.get_closest_marker("external") is not None


def pytest_collection_modifyitems(items):
    items[:] = [item for item in items if _applies(item) and not _repeats_the_full_size(item)]
