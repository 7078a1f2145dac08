"""Applying a pipeline again neither enables it nor leaves a second job."""

import pytest

from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    yield Project(tmp_path, node)
    for job in node.request("GET", "/api/v1/jobs")["jobs"]:
        node.request("DELETE", f"/api/v1/jobs/{job['id']}")


def apply(project, *arguments, step="send"):
    """Apply a file that has a pipeline for each text of arguments."""
    lines = ["from chronos_client import Pipeline"]
    for number, text in enumerate(arguments):
        lines += [f"p{number} = Pipeline({text}, schedule='@yearly')", f"@p{number}.step"]
        lines += [f"def {step}(): ..."]
    project.write({"mailer.py": "\n".join(lines)})
    return project.try_ctl("apply", "-f", project.folder / "mailer.py")


def enabled(project):
    jobs = project.node.request("GET", "/api/v1/jobs")["jobs"]
    return {job["name"]: job["enabled"] for job in jobs}


def test_a_disabled_pipeline_stays_disabled(project):
    apply(project, "'mailer'")
    assert enabled(project) == {"mailer": True}
    project.ctl("job", "disable", "mailer")
    for arguments in ("'mailer'", "'mailer', description='Edited.'"):
        assert "stays disabled" in apply(project, arguments).output
        assert enabled(project) == {"mailer": False}
    apply(project, "'post', renamed_from='mailer'")
    assert enabled(project) == {"post": False}
    apply(project, "'post', enabled=True")
    assert enabled(project) == {"post": True}


def test_a_renamed_pipeline_does_not_become_a_second_job(project):
    apply(project, "'mailer'")
    refused = apply(project, "'post'")
    assert (refused.exit_code, 'renamed_from="mailer"' in refused.output) == (1, True)
    assert enabled(project) == {"mailer": True}
    for _ in range(2):
        assert apply(project, "'post', renamed_from='mailer'").exit_code == 0
        assert enabled(project) == {"post": True}
    assert 'renamed_from="post"' in apply(project, "'letters', renamed_from='mailer'").output


def test_other_pipelines_may_have_the_same_file(project):
    apply(project, "'mailer'")
    apply(project, "'mailer'", "'beside'")
    apply(project, "'copy', renamed_from=None")
    apply(project, "'unrelated'", step="load")
    assert enabled(project) == dict.fromkeys(["mailer", "beside", "copy", "unrelated"], True)
