"""Tests that changes to the audit log are detected, never signed, and stay detected."""

from __future__ import annotations

import asyncio
import shutil
from random import Random

import pytest
from msgspec.structs import astuple

from engine.history.audit.erasure import plan_erasure
from engine.history.audit.leaves import WHAT, WHO
from engine.state.messages.audit import ErasePerson, ResolveAuditAlarm
from tests.features.audit.audited_nodes import AuditedNodes
from tests.features.audit.tampering import KINDS, tampering
from tests.kit.history_hash import content_hash

EDIT = "UPDATE audit SET actor = 'eve' WHERE actor = 'bob' AND raft_pos = 0"
REHASH = "DELETE FROM audit_blocks"
RESOLVE = ResolveAuditAlarm(reason="investigated")


@pytest.fixture(scope="module")
def signed_cluster(tmp_path_factory):
    """Three stopped nodes with more than one block of records, two signatures and an erasure."""

    async def make(nodes):
        nodes.record("ann", 5)
        nodes.record("bob", 5, target="user//ann")
        nodes.record("bob", 250)
        await nodes.look()
        pseudonym = nodes.erase("ann")
        nodes.record("bob", 8)
        await nodes.look()
        assert [node.keeper.status().verified for node in nodes.nodes] == [True] * 3
        assert nodes.nodes[1].verify().errors == []
        return pseudonym

    with AuditedNodes(tmp_path_factory.mktemp("signed"), 3) as nodes:
        return nodes, asyncio.run(make(nodes))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3 * len(KINDS)))
async def test_random_tampering_is_detected_and_stays_detected(signed_cluster, tmp_path, seed):
    original, pseudonym = signed_cluster
    draw = Random(seed)
    kind, on_all, hides_traces = KINDS[seed % len(KINDS)], seed % 3 == 0, draw.random() < 0.4
    shutil.copytree(original.folder, tmp_path / "nodes")
    with AuditedNodes(tmp_path / "nodes", 3, tuple(original.log)) as nodes:
        nodes.clock.ahead_us = original.clock.ahead_us
        signed = nodes.signed
        victims = nodes.nodes if on_all else [draw.choice(nodes.nodes)]
        with victims[0].history.cursor() as db:
            change = tampering(db, draw, kind, signed, pseudonym)
        for node in victims:
            with node.stopped() as db:
                db.execute("CREATE TABLE saved AS FROM audit")
                db.execute(change.sql)
                if hides_traces:
                    db.execute(REHASH)
        nodes.elect(victims[0])
        nodes.record("bob")
        await nodes.look()
        assert nodes.signed == signed, change
        checker = victims[-1].verify()
        assert checker.errors, change
        is_named = any(change.name in error for error in checker.errors)
        assert is_named or hides_traces, (change, checker.errors)

        for node in victims:  # undo the tampering
            with node.stopped() as db:
                db.execute("DELETE FROM audit WHERE raft_index <= ?", [len(original.log)])
                db.execute(f"INSERT INTO audit FROM saved; {REHASH}")
        nodes.elect(draw.choice(nodes.nodes))
        await nodes.look()
        for node in nodes.nodes:
            assert len([*node.keeper.alarms()]) == len(victims), change
        assert draw.choice(nodes.nodes).keeper.status().verified is False
        nodes.apply(RESOLVE)
        assert victims[0].keeper.status().verified is True
        assert victims[0].verify().errors == []


@pytest.mark.slow
async def test_a_resolution_covers_only_what_was_found(tmp_path):
    with AuditedNodes(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        nodes.record("bob")
        await nodes.look()
        with node.history.cursor() as db:
            db.execute(EDIT)
        nodes.record("ann")
        await nodes.look()
        assert nodes.signed == 2
        nodes.apply(RESOLVE)
        await nodes.look()
        assert nodes.signed > 2, "the stored hashes still extend the signature"
        assert [*node.keeper.alarms()] == []
        assert node.keeper.status().verified is False
        assert len(node.verify().errors) == 1
        with node.history.cursor() as db:
            db.execute("UPDATE audit SET actor = 'mallory' WHERE actor = 'eve'")
        await nodes.look()
        assert len([*node.keeper.alarms()]) == 1


@pytest.mark.slow
async def test_a_rewritten_log_is_signed_only_after_an_audited_restart(tmp_path):
    with AuditedNodes(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        nodes.record("bob")
        await nodes.look()
        with node.stopped() as db:
            db.execute(f"{EDIT}; DELETE FROM audit WHERE action = 'sign_audit'; {REHASH}")
        assert "signature does not match" in node.verify().errors[0]
        nodes.record("ann")
        await nodes.look()
        nodes.apply(RESOLVE)
        await nodes.look()
        assert (nodes.signed, node.keeper.can_continue_signing()) == (2, False)
        nodes.apply(ResolveAuditAlarm(reason="no backup", restart_signing=True))
        await nodes.look()
        assert nodes.signed > 2
        assert [*node.keeper.alarms()] == []
        assert node.keeper.status().verified is False
        (error,) = node.verify().errors
        assert error.startswith("signing was restarted")


async def test_a_leader_signs_only_records_that_a_majority_has(tmp_path):
    with AuditedNodes(tmp_path, 3) as nodes:
        leader, follower, _ = nodes.nodes
        nodes.record("bob")
        leader.catch_up()
        with leader.history.cursor() as db:
            db.execute(EDIT)
        await nodes.look()
        assert nodes.signed == 0
        (alarm,) = follower.keeper.alarms()
        assert "n1 was altered: its records differ from those of n2, n3" in alarm.message
        nodes.elect(follower)
        await nodes.look()
        assert nodes.signed == 2


@pytest.mark.slow
async def test_a_node_that_has_not_checked_makes_the_status_unknown(tmp_path):
    with AuditedNodes(tmp_path, 3) as nodes:
        nodes.record("bob")
        for node in nodes.nodes[1::-1]:
            node.catch_up()
            await node.keeper.verify()
        assert nodes.signed == 2
        verified, reason = nodes.nodes[0].keeper.status()
        assert (verified, reason[:6]) == (None, "n3 has")


@pytest.mark.slow
async def test_an_alarm_during_an_upgrade_survives_a_restart(tmp_path):
    with AuditedNodes(tmp_path, 1, level=3) as nodes:
        (node,) = nodes.nodes
        nodes.record("bob")
        await nodes.look()
        with node.history.cursor() as db:
            db.execute(EDIT)
        await nodes.look()
        with node.stopped() as db:
            db.execute("UPDATE audit SET actor = 'bob' WHERE actor = 'eve'")
        assert node.keeper.status().verified is False
        nodes.level = 4
        await nodes.look()
        assert node.view.audit_checks()["n1"].alarm


@pytest.mark.slow
@pytest.mark.parametrize("level", [3, 4])
async def test_an_erasure_accounts_only_for_its_own_records(tmp_path, level):
    with AuditedNodes(tmp_path, 1, level=level) as nodes:
        (node,) = nodes.nodes
        nodes.record("bob", 1, target="earlier")
        nodes.record("ann", 1, target="user//ann")
        pseudonym = nodes.erase("ann")
        nodes.record("ann", 1, target="later")  # a new user of that name
        await nodes.look()
        node.history.forget({pseudonym: "ann"})
        checker = node.verify()
        assert (checker.errors, checker.erased) == ([], 1)
        assert any("these: 4-0;" in text for text in checker.unverified) == (level == 3)
        assert node.keeper.status().verified is (None if level == 3 else True)
        with node.history.cursor() as db:
            db.execute(
                f"UPDATE audit SET what_salt = '=' || {WHAT}, target = ?, detail = '{{}}' "
                "WHERE target IN ('earlier', 'later')",
                [pseudonym],
            )
        checker = node.verify()
        assert [error.split()[1] for error in checker.errors] == ["3-0", "6-0"][level == 3 :]
        assert ("3-0" in str(checker.unverified)) == (level == 3)


@pytest.mark.slow
async def test_an_old_erasure_does_not_account_for_another_actor(tmp_path):
    with AuditedNodes(tmp_path, 1, level=3) as nodes:
        (node,) = nodes.nodes
        nodes.record("ops")
        nodes.record("ann")
        pseudonym = nodes.erase("ann")
        await nodes.look()
        nodes.level = 4
        assert node.keeper.status().verified is True
        with node.stopped() as db:
            db.execute(
                f"UPDATE audit SET who_salt = '=' || {WHO}, actor = ?, ip_address = '' "
                "WHERE actor = 'ops' AND raft_pos = 0",
                [pseudonym],
            )
        await nodes.look()
        assert node.verify().errors == ["record 3-0 was blanked, but no erasure covers it"]
        (alarm,) = node.keeper.alarms()
        assert "record 3-0" in alarm.message
        assert "repair" in alarm.message


@pytest.mark.slow
async def test_an_old_erasure_verifies_once_its_records_are_accepted(tmp_path):
    with AuditedNodes(tmp_path, 1, level=3) as nodes:
        (node,) = nodes.nodes
        nodes.record("ops", 1, target="other")
        nodes.record("ops", 1, target="user//ann")
        pseudonym = nodes.erase("ann")
        await nodes.look()
        nodes.level = 4
        await nodes.look()
        assert [*node.keeper.alarms()] == []
        verified, reason = node.keeper.status()
        assert (verified, reason[:27]) == (None, "1 record cannot be verified")
        assert "of 1 record from an earlier release: 7-0" in str(node.verify().unverified)
        accepted = tuple(map(astuple, node.keeper.unproven_blanks()))
        nodes.apply(ResolveAuditAlarm(reason="reviewed", accepted=accepted))
        await nodes.look()
        node.history.forget({pseudonym: "ann"})
        assert node.keeper.status().verified is True
        with node.stopped() as db:
            db.execute(
                f"UPDATE audit SET what_salt = '=' || {WHAT}, target = ?, detail = '{{}}' "
                "WHERE target = 'other'",
                [pseudonym],
            )
        assert node.verify().errors == ["record 3-0 was blanked, but no erasure covers it"]
        assert node.keeper.status().verified is False


async def test_an_erasure_planned_before_another_erasure_is_rejected(tmp_path):
    with AuditedNodes(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        nodes.record("ops", 1, target="user//ann")
        node.catch_up()
        outdated = plan_erasure(node.history, "ann")
        nodes.erase("bob")
        assert nodes.apply(ErasePerson(name="ann", **outdated._asdict())).code == "CONFLICT"


@pytest.mark.slow
async def test_a_lagging_node_applies_an_erasure_from_a_peers_rows(tmp_path):
    with AuditedNodes(tmp_path, 2) as nodes:
        peer, away = nodes.nodes
        nodes.record("ann", 1, target="user//ann")
        away.catch_up()
        away.replica._sinks.clear()
        nodes.erase("ann")
        peer.catch_up()
        away.history.import_range(peer.history.export_range(away.history.watermark, len(nodes.log)))
        assert content_hash(away.history, 99) == content_hash(peer.history, 99)
