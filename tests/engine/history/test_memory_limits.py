"""DuckDB's memory limits follow the container's."""

from functools import partial

import pytest

from engine.core.system.memory import cgroup_memory
from engine.history.storage import memory_limits
from engine.history.storage.memory_limits import HISTORY_MB, QUERY_MB, memory_limit

V1 = ("4:memory:/docker/a\n3:cpu:/\n0::/", "memory/memory.limit_in_bytes", "memory.usage_in_bytes")
V2 = ("0::/", "memory.max", "memory.current")


@pytest.mark.parametrize(
    ("layout", "limit", "expected"),
    [
        (None, None, ("2000MB", "512MB")),
        (V2, "max", ("2000MB", "512MB")),
        (V2, 2 << 30, ("536MB", "512MB")),
        (V2, 256 << 20, ("128MB", "128MB")),
        (V1, 1 << 30, ("268MB", "268MB")),
        (V1, 2**63 - 4096, ("2000MB", "512MB")),
    ],
)
def test_a_database_gets_a_share_of_the_container(tmp_path, monkeypatch, layout, limit, expected):
    if layout:
        groups, limit_file, usage_file = layout
        for folder in ("self", "memory"):
            (tmp_path / folder).mkdir()
        (tmp_path / "self/cgroup").write_text(groups)
        (tmp_path / limit_file).write_text(f"{limit}\n")
        (tmp_path / limit_file).with_name(usage_file).write_text("1\n")
    monkeypatch.setattr(memory_limits, "cgroup_memory", partial(cgroup_memory, tmp_path, tmp_path))
    assert (memory_limit(HISTORY_MB), memory_limit(QUERY_MB)) == expected
