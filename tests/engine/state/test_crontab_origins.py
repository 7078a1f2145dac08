"""An upgrade gives origin tags to the jobs of the first crontab imports."""

import pytest

from engine.state.messages.cluster import Barrier
from tests.engine.state.machine import Machine, dispatch

SOURCE = {"source": "crontab"}


def upgraded(file, tags, target):
    machine = Machine(7)
    machine.add(description=f"Nightly\n\n{file}:2: 0 3 * * * /srv/backup.sh", tags=tags, **target)
    machine.level = 8
    machine.do(Barrier())
    return machine.state.jobs["job_a"]


def command(**options):
    return dispatch("command", run="/srv/backup.sh", **options)


@pytest.mark.parametrize(
    ("file", "tags", "target", "origin"),
    [
        ("crontab", SOURCE, command(), {}),
        ("crontab", SOURCE, command(labels={"host": "db1"}), {"origin-host": "db1"}),
        ("crontab", SOURCE, command(user="ann"), {"origin-user": "ann"}),
        ("shop", SOURCE | {"user": "ann"}, command(user="ann"), {}),
        ("ann", SOURCE, command(), {"origin-user": "*"}),
        ("crontab", SOURCE, {}, {"origin-host": "*", "origin-user": "*"}),
    ],
)
def test_a_job_gets_as_much_of_its_origin_as_it_shows(file, tags, target, origin):
    job = upgraded(file, tags, target)
    assert (job.spec.tags, job.version) == (tags | origin | {"origin": file}, 1)


@pytest.mark.parametrize("tags", [{}, SOURCE | {"origin": "/etc/crontab"}])
def test_other_jobs_keep_their_tags(tags):
    assert upgraded("crontab", tags, command()).spec.tags == tags
