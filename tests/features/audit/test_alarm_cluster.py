"""A tampered audit log raises an alarm that only an administrator can resolve."""

from __future__ import annotations

from random import Random

import duckdb
import pytest
from typer.testing import CliRunner

from app.cli.main import app as chronosctl
from tests.features.audit.tampering import tampering
from tests.kit.cluster import cluster, job, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]
TIMEOUT_S = 180


def audit(node, *words):
    return CliRunner().invoke(chronosctl, ["--url", node.url, "access", "audit", *words])


def status(node):
    return node.request("GET", "/api/v1/audit/status")


def test_tampering_is_detected_on_one_node_and_on_all(tmp_path):
    draw = Random(1)
    with cluster(tmp_path, 3) as nodes:
        first = nodes.leader()
        for name in "abcd":
            document = job(name, "http://127.0.0.1:9/", enabled=False)
            first.request("POST", "/api/v1/jobs", json=document)
        erased = audit(first, "erase", "ann", "--yes").output
        assert "backups" in erased
        pseudonym = erased.splitlines()[0].split()[-1]
        wait_for(lambda: status(first)["verified"], TIMEOUT_S, "a signature")
        signed = first.request("GET", "/api/v1/audit/head")["head"]["size"]
        assert audit(first, "verify").exit_code == 0

        # A fake erasure on all nodes, and a deletion on one.
        nodes.stop()
        blanked = None
        for node in nodes.nodes:
            with duckdb.connect(node.data_dir / "history.duckdb") as db:
                blanked = blanked or tampering(db, draw, "blank contents", 1, pseudonym)
                db.execute(f"CREATE TABLE saved AS FROM audit; {blanked.sql}")
                if node is first:
                    deleted = tampering(db, draw, "delete", signed, pseudonym)
                    db.execute(deleted.sql)
        nodes.start()
        for node in nodes.nodes:
            wait_for(lambda node=node: status(node)["verified"] is False, TIMEOUT_S, "an alarm")
            result = audit(node, "verify")
            assert result.exit_code == 1
            assert (deleted if node is first else blanked).name in " ".join(result.output.split())

        nodes.stop()
        for node in nodes.nodes:
            with duckdb.connect(node.data_dir / "history.duckdb") as db:
                db.execute(
                    "DELETE FROM audit WHERE raft_index <= (SELECT max(raft_index) FROM saved);"
                    "INSERT INTO audit FROM saved; DROP TABLE saved"
                )
        nodes.start()
        wait_for(lambda: len(status(first)["alarms"]) == 3, TIMEOUT_S, "the alarms of all nodes")
        assert audit(first, "verify").exit_code == 1
        assert any("audit log" in alarm for alarm in first.status()["alarms"])

        def is_resolved():  # a node may report its alarm only after the first resolution
            if status(first)["alarms"]:
                audit(first, "resolve", "--reason", "restored")
            return status(first)["verified"]

        wait_for(is_resolved, TIMEOUT_S, "a log that verifies")
        assert first.request("GET", "/api/v1/audit?action=resolve_audit_alarm")["total"]
