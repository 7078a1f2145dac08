"""Files and logs are deleted in one order of age."""

from types import SimpleNamespace

import pytest

from app.node.disk_space import delete_oldest_content
from engine.logs.space import Space


@pytest.mark.parametrize(("held", "expected"), [(set(), [2]), ({"old"}, [2, 3, 4])])
def test_a_protected_log_does_not_count_as_freed_space(held, expected):
    old_log = SimpleNamespace(id="old", modified_us=1, space=Space(20, 0))
    logs = SimpleNamespace(pages=lambda: [[old_log]], shortage=lambda: Space(30, 0))
    files = [SimpleNamespace(used_us=at, space=Space(10, 0)) for at in range(2, 9)]
    deleted = []
    delete_oldest_content(logs, SimpleNamespace(delete=deleted.extend), files, lambda _: held)
    assert [file.used_us for file in deleted] == expected
