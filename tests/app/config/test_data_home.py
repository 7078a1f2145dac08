"""The default data directory is the user's, and one in `data/var` is moved there once."""

import errno
import subprocess
from pathlib import Path

import pytest

from app.config import data_home
from app.config.load import load_config
from app.node.datadir import DataDirUnwritable, default_backup_folders, lock_data_dir
from engine.core.errors import InvalidDocument


@pytest.fixture(autouse=True)
def default(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "share"))
    monkeypatch.setattr(data_home, "CONTAINER_MARKS", ())
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    return tmp_path / "share/chronos/chronos-1"


@pytest.fixture
def former(default):
    return with_data(Path("data/var/chronos-1").absolute())


def with_data(folder):
    (folder / "raft").mkdir(parents=True)
    (folder / "raft/log").write_text("jobs")
    return folder


def opened():
    return load_config(opens_data=True).cluster.data_dir


def test_the_default_does_not_depend_on_the_current_directory(default, monkeypatch):
    assert opened() == default
    monkeypatch.chdir("..")
    assert opened() == default


def test_a_former_directory_is_moved_once_with_its_settings(default, former):
    (former / "setup").mkdir()
    (former / "setup/settings.json").write_text('{"cluster.node_id": "mine"}')
    (former / "run-work/environments/abc").mkdir(parents=True)
    for _ in range(2):
        cluster = load_config(opens_data=True).cluster
        assert (cluster.data_dir, cluster.node_id) == (default, "mine")
    assert (default / "raft/log").read_text() == "jobs"
    assert not (default / "run-work/environments").exists()


def test_no_empty_node_starts_at_the_former_path(default, former):
    opened()
    with pytest.raises(DataDirUnwritable, match=f"has moved to {default}"), lock_data_dir(former):
        pass


def test_backups_beside_the_former_directory_continue(default, former):
    (backups := former.with_name("chronos-1-backups")).mkdir()
    assert default_backup_folders(opened()) == (default.with_name("chronos-1-backups"), backups)


def test_a_directory_is_moved_to_another_file_system(default, former, monkeypatch):
    rename = Path.rename

    def rename_within_file_system(path, target):
        if path.is_relative_to(Path.cwd()) != target.is_relative_to(Path.cwd()):
            raise OSError(errno.EXDEV, "Invalid cross-device link")
        return rename(path, target)

    monkeypatch.setattr(Path, "rename", rename_within_file_system)
    with_data(default.with_suffix(".moving"))  # an earlier copy was interrupted
    assert (opened() / "raft/log").read_text() == "jobs"
    assert [*default.parent.iterdir()] == [default]
    assert not any(path.is_dir() for path in former.parent.iterdir())


def test_chronos_does_not_choose_between_two_directories(default, former):
    with_data(default)
    with pytest.raises(InvalidDocument, match=f"data in {former} and in {default}"):
        opened()
    named = load_config(flags={"cluster": {"data_dir": former}}, opens_data=True)
    assert named.cluster.data_dir == former


def test_a_directory_stays_under_a_running_node(default, former):
    with lock_data_dir(former):
        assert opened() == former
    assert opened() == default


def test_a_directory_that_was_placed_with_a_link_stays(tmp_path):
    with_data(tmp_path / "large-disk/var/chronos-1")
    Path("data").symlink_to(tmp_path / "large-disk")
    assert opened() == Path("data/var/chronos-1").absolute()


def test_checking_the_settings_moves_nothing(former):
    load_config()
    assert (former / "raft").is_dir()


@pytest.mark.parametrize("data_dir", ["node", "."])
def test_git_neither_stages_nor_cleans_a_data_directory(data_dir):
    def git(*arguments):
        return subprocess.check_output(["git", *arguments], text=True)

    git("init", "--quiet")
    Path("main.py").touch()
    with lock_data_dir(Path(data_dir)):
        key = with_data(Path(data_dir)) / "secrets.key"
        key.touch()
    git("add", "--all")
    git("clean", "-fd")
    assert set(git("ls-files").split()) - {".gitignore"} == {"main.py"}
    assert key.exists()
