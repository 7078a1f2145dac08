from __future__ import annotations

from pathlib import Path

from engine.history.export.segments import paths_on_disk, segment_path


def touch(root: Path, day: str, first: int, last: int) -> Path:
    path = segment_path(root, "executions", day, first, last)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    return path


def test_a_segment_within_a_wider_one_is_superseded(tmp_path: Path) -> None:
    merged = touch(tmp_path, "2026-11-25", 1, 30)
    touch(tmp_path, "2026-11-25", 1, 10)
    touch(tmp_path, "2026-11-25", 11, 30)
    later = touch(tmp_path, "2026-11-25", 31, 32)
    assert paths_on_disk(tmp_path, "executions") == [merged, later]


def test_segments_are_listed_in_log_order_across_days(tmp_path: Path) -> None:
    paths = [
        touch(tmp_path, "2026-11-24", 1, 9),
        touch(tmp_path, "2026-11-25", 9, 10),
        touch(tmp_path, "2026-11-25", 11, 100),
    ]
    (paths[0].parent / "seg-broken.parquet").touch()
    (paths[0].parent / "seg-000000000001-000000000009.tmp").touch()
    assert paths_on_disk(tmp_path, "executions") == paths
    assert paths_on_disk(tmp_path, "audit") == []
