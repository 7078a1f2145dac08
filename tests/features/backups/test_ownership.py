"""Tests which cluster may change a storage location, and whose chains a restore uses."""

from __future__ import annotations

import shutil
from contextlib import nullcontext

import msgspec
import pytest
from typer.testing import CliRunner

from app.cli.serve import app as chronos
from app.features.backups.lineage import select_chains
from app.features.backups.messages import StorageLocation
from app.features.backups.ownership import Claimant, ForeignLocation, Owner
from app.features.backups.pieces import STATE, Identity, NotInBackup, Piece, chain_name
from app.features.backups.storage import Storage
from engine.core.clock import SECOND_US
from engine.raft.membership import Member, Membership, open_membership, read_membership
from tests.kit.cluster import cluster, job, wait_for
from tests.kit.features.backups import jobs_of

OLD_RELEASE = Membership()
ORIGINAL = Membership(cluster_id="original", log_id="log")
RESTORED, SIBLING = ORIGINAL.successor(), ORIGINAL.successor()


def write_chain(location, cluster, *seconds):
    folder = location / chain_name(seconds[0] * SECOND_US)
    folder.mkdir()
    for second in seconds:
        (folder / Piece(STATE, 0, second, second * SECOND_US).name).touch()
    if cluster.log_id:
        (folder / Identity(cluster.log_id).name).write_bytes(msgspec.json.encode(cluster))
    return folder.name


def claimant(cluster, **fields):
    return Claimant(cluster, Owner(cluster.cluster_id), **fields)


def storage_at(location, claimant=None):
    return Storage(StorageLocation(path=str(location)), location, claimant)


@pytest.mark.parametrize(
    ("owner", "claimant"),
    [
        (ORIGINAL, claimant(RESTORED)),
        (ORIGINAL, claimant(OLD_RELEASE)),
        (RESTORED, claimant(ORIGINAL, own_files=(chain_name(SECOND_US),))),
        (None, claimant(RESTORED, own_files=(chain_name(SECOND_US),))),
        (None, claimant(ORIGINAL)),
        (None, claimant(ORIGINAL, own_files=(chain_name(2 * SECOND_US),))),
    ],
)
def test_another_cluster_changes_nothing(tmp_path, owner, claimant):
    chain, storage = write_chain(tmp_path, OLD_RELEASE, 1), storage_at(tmp_path, claimant)
    if owner:
        storage.set_owner(Owner(owner.cluster_id))
    files = sorted(storage.files())
    for change in (
        lambda: storage.put(tmp_path / files[0][0], "new"),
        lambda: storage.discard(files[0][0]),
        lambda: storage.remove(chain),
    ):
        with pytest.raises(ForeignLocation):
            change()
    assert sorted(storage.files()) == files


def test_only_the_owner_and_its_successors_read_a_location(tmp_path):
    storage_at(tmp_path).set_owner(Owner(RESTORED.cluster_id))
    assert storage_at(tmp_path, claimant(RESTORED)).diverged_us() is None
    copy = RESTORED.successor()
    for reader in (copy, copy.successor()):
        assert storage_at(tmp_path, claimant(reader)).diverged_us() == copy.restored_us
    with pytest.raises(ForeignLocation):
        storage_at(tmp_path, claimant(SIBLING)).diverged_us()


def test_a_copy_is_recognized_at_a_new_address_after_a_start_at_the_old_one(tmp_path):
    original = open_membership(tmp_path / "a", Member("a:1"), ()).membership
    copy = shutil.copytree(tmp_path / "a", tmp_path / "b")
    open_membership(copy, Member("a:1"), (), is_standby=True)
    assert original.cluster_id in open_membership(copy, Member("b:1"), ()).membership.predecessors


def test_a_restored_cluster_claims_a_location_of_its_own(tmp_path):
    (tmp_path / "notes.txt").touch()
    storage = storage_at(tmp_path, claimant(RESTORED))
    storage.claim()
    assert storage.check_owner() == Owner(RESTORED.cluster_id)


@pytest.mark.parametrize(
    ("first", "second", "first_ends"),
    [
        (OLD_RELEASE, OLD_RELEASE, 9),
        (ORIGINAL, RESTORED, 9),
        (RESTORED, SIBLING, 4),
        (ORIGINAL, ORIGINAL, 9),  # a clone of a machine
    ],
)
def test_one_of_two_rival_chains_must_be_selected(tmp_path, first, second, first_ends):
    common, storage = write_chain(tmp_path, OLD_RELEASE, 1, 2), storage_at(tmp_path)
    rivals = write_chain(tmp_path, first, 3, first_ends), write_chain(tmp_path, second, 5, 6)
    for selected in ("", "misspelled"):
        with pytest.raises(NotInBackup, match=f"--chain {rivals[0]} .* or --chain {rivals[1]}"):
            select_chains(storage, selected)
    for rival in rivals:
        assert [chain.name for chain in select_chains(storage, rival)] == [common, rival]


def test_a_rollback_to_an_older_release_is_not_ignored(tmp_path):
    write_chain(tmp_path, ORIGINAL, 3, 4)
    rolled_back, storage = write_chain(tmp_path, OLD_RELEASE, 5, 6), storage_at(tmp_path)
    storage.set_owner(Owner(ORIGINAL.cluster_id))
    with pytest.raises(NotInBackup, match=f"--chain {rolled_back}"):
        select_chains(storage)


@pytest.mark.parametrize(
    ("host", "inode", "is_copy"), [("a", 2, False), ("b", 1, False), ("", 0, False), ("b", 2, True)]
)
def test_a_copy_of_a_single_node_on_another_machine_is_refused(tmp_path, host, inode, is_copy):
    storage = storage_at(tmp_path, Claimant(ORIGINAL, Owner("original", host, inode)))
    storage.set_owner(Owner("original", "a", 1))
    with pytest.raises(ForeignLocation, match="original on a") if is_copy else nullcontext():
        storage.claim()
    assert storage.owner().host == ("a" if is_copy else host)


@pytest.mark.slow
def test_a_running_copy_leaves_the_backup_of_the_original_alone(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_CLUSTER__BACKUP_FOLDERS", f'["{tmp_path}"]')
    location, status = tmp_path / "backup", "/api/v1/backups/night/-/status"

    def restore(name, flag):
        arguments = ["restore", str(location), "--data-dir", str(tmp_path / name), flag]
        result = CliRunner().invoke(chronos, arguments)
        assert result.exit_code == 0, result.output
        return tmp_path / name

    def wait_until_refused(node):
        node.request("POST", "/api/v1/backups/night/-/run", json={})
        wait_for(lambda: "take-over night" in str(node.status()["alarms"]), what="the alarm")

    with cluster(tmp_path, 1) as nodes, cluster(tmp_path / "other", 1) as others:
        original, copy = nodes.leader(), others.leader()
        assert not read_membership(original.data_dir / "raft").membership.restored_us
        original.request("POST", "/api/v1/jobs", json=job("real", original.url, enabled=False))
        original.request("POST", "/api/v1/backups", json={"name": "night", "place": str(location)})
        wait_for(lambda: original.request("GET", status)["checked_at"], what="a backup")
        copy.kill()
        copy.data_dir = restore("copy", "--new-region")
        wait_for(copy.start().healthy, what="the copy")
        copy.request("POST", "/api/v1/jobs", json=job("trial", copy.url, enabled=False))
        wait_until_refused(copy)
        assert jobs_of(restore("replacement", "--take-over")) == {"real"}
        wait_until_refused(original)
