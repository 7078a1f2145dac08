"""A dbt project whose warehouse is a DuckDB file beside its code."""

import duckdb
import pytest

from tests.kit.features.files import day, workers_of
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]

DAYS_AGO = (6, 5, 4, 3, 2)
"""Yesterday is left out, because it cannot run before the template's time of day."""
FILES = {
    "pyproject.toml": """
        [project]
        name = "shop"
        version = "1"
        dependencies = ["dbt-core==1.11.17", "dbt-duckdb==1.11.1"]
    """,
    "dbt_project.yml": "name: shop\nprofile: shop\nflags: {send_anonymous_usage_stats: false}\n",
    "profiles.yml": "shop: {target: dev, outputs: {dev: {type: duckdb, path: shop.duckdb}}}\n",
    "models/nights.sql": """
        {{ config(materialized='incremental') }}
        select '{{ var("day") }}' as day
    """,
}
CHECK = """
    {{{{ config(materialized='table') }}}}
    select count(*) as count from {{{{ ref('nights') }}}}, read_csv('{path}', header = false)
    where case when column0 = 'broken' then error('the feed is broken') end is null
"""


def test_an_incremental_model_has_each_night_once_although_one_failed_halfway(tmp_path):
    feed = tmp_path / "feed.csv"
    with nodes_with_commands(tmp_path / "cluster", 1, ()) as nodes, workers_of(nodes, tmp_path):
        project = Project(tmp_path / "project", nodes.leader())
        project.write(FILES | {"models/total.sql": CHECK.format(path=feed)})
        template = {"template": "data-pipeline/dbt-build", "version": "2.0.0"}
        document = {"kind": "job", "name": "dbt", "code": ".", "covers": "previous-day", **template}
        statuses = []
        for ago, pool in zip(DAYS_AGO, "ababa", strict=True):
            feed.write_text("broken\n" if ago == 4 else "fine\n")
            project.apply(document | {"values": {"worker_labels": f"pool={pool}"}})
            project.try_ctl("job", "run", "dbt", "--date", day(ago), "--wait", "10m")
            statuses.append(project.latest("dbt")["status"])
        assert statuses == ["success", "success", "failed", "success", "success"]
        project.repair("dbt", "--date", day(4))
        project.ctl("job", "folder", "dbt", "--to", tmp_path / "saved")
    assert [path.name for path in (tmp_path / "saved").iterdir()] == ["shop.duckdb"]
    with duckdb.connect(tmp_path / "saved" / "shop.duckdb") as warehouse:
        nights = warehouse.sql("SELECT day FROM nights ORDER BY day").fetchall()
    assert nights == [(day(ago),) for ago in DAYS_AGO]
