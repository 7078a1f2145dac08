"""Jobs with code and files in real containers, directly on Podman and as Kubernetes Jobs.

Kubernetes has a real API server and Job controller. Its kubelet is simulated, and has Podman run
the containers of each pod. Unless a test installs packages, no container has a network.
"""

import os
import re
from contextlib import ExitStack
from functools import partial

import pytest

from engine.files.uv import find_uv
from tests.contract.targets import SECRET
from tests.contract.targets.kubernetes import ROLES, KubernetesTarget
from tests.kit.cluster import ROOT, wait_for
from tests.kit.command_jobs import ended
from tests.kit.features.files import day, job, workers_of
from tests.kit.projects import Project, nodes_with_commands, package_index
from tests.kit.servers.podman import IMAGE, Podman
from tests.kit.servers.podman_kubelet import PodmanKubelet
from tests.kit.servers.python_image import PYTHON_IMAGE, add_python_image

pytestmark = [pytest.mark.cluster, pytest.mark.external]

KEY = "sh0p-k3y-7f3a"
CONNECTIONS = {
    "container": {"connection": "container", "network": "none"},
    "kubernetes": "kubernetes",
}
ENGINES = tuple(CONNECTIONS)
each_engine = pytest.mark.parametrize("engine", ENGINES)
SHOPS = f"""
from chronos_client import Pipeline

ENGINE = {CONNECTIONS["container"]}
p = Pipeline("shops", image="{PYTHON_IMAGE}", container=ENGINE)

@p.step(kubernetes="kubernetes")
def names():
    print("a line that is not part of the list")
    return ["north", "online"]

@p.step(each=names)
def letters(shop):
    return len(shop)

@p.step(image="")
def total(letters):
    return sum(letters)

@p.step(kubernetes="kubernetes")
def share(total):
    return total / 0
"""


@pytest.fixture(scope="module")
def podman(tmp_path_factory):
    podman = Podman(tmp_path_factory.mktemp("podman"))
    podman.start()
    try:
        add_python_image(podman)
        yield podman
    finally:
        podman.close()


@pytest.fixture(scope="module")
def kubernetes(tmp_path_factory, podman):
    folder = tmp_path_factory.mktemp("kubernetes")
    cluster = KubernetesTarget(folder, partial(PodmanKubelet, podman=podman, folder=folder)).cluster
    yield cluster
    podman.clear()
    cluster.stop()


@pytest.fixture(scope="module")
def open_nodes(podman, kubernetes):
    """Return a function that starts nodes with a connection to each engine, named after it."""

    def start(stack, folder, count):
        nodes = stack.enter_context(nodes_with_commands(folder, count))
        login = {"auth": "bearer", "password": SECRET, "ca": kubernetes.authority.file.read_text()}
        post = partial(nodes.leader().request, "POST")
        post("/api/v1/connections", json={"name": "kubernetes", "url": kubernetes.url} | login)
        engine = {"name": "container", "url": f"docker+tcp://127.0.0.1:{podman.port}"}
        post("/api/v1/connections", json=engine)
        post("/api/v1/secrets", json={"name": "key", "value": KEY})
        return nodes

    return start


@pytest.fixture(scope="module")
def nodes(tmp_path_factory, open_nodes):
    with ExitStack() as stack:
        yield open_nodes(stack, tmp_path_factory.mktemp("nodes"), 1)


@pytest.fixture
def project(nodes, tmp_path):
    return Project(tmp_path / "project", nodes.leader())


def job_in(engine, name, command, image=IMAGE, **fields):
    return job(
        f"{name}-{engine}", command, code=".", image=image, **{engine: CONNECTIONS[engine]} | fields
    )


def wait_for_start(node, run):
    def has_started():
        state = node.request("GET", f"/api/v1/executions/{run}")
        assert state["status"] in ("pending", "running"), state["error"]
        return "started" in node.request("GET", f"/api/v1/executions/{run}/output")["text"]

    wait_for(has_started, what="the command starts")


def test_the_tutorial_gives_equal_files_on_a_worker_and_in_images(nodes, project, tmp_path):
    page = (ROOT / "docs/getting-started/pipeline-tutorial.md").read_text()
    sources = dict(re.findall(r"```python\n# (\w+\.py)\n(.*?)```", page, re.DOTALL))
    # The containers need the host's network only to reach the package index.
    engine = {"connection": "container", "network": "host"}
    pod = {"spec": {"hostNetwork": True, "containers": [{"name": "step"}]}}
    cluster = {"connection": "kubernetes", "manifest": {"kind": "PodTemplate", "template": pod}}

    def files_with(**place):
        source = sources["sales.py"].replace('"previous-day")', f'"previous-day", **{place})')
        if "image" in place:
            source = source.replace("step\ndef chart", f"step(kubernetes={cluster})\ndef chart")
        project.write(sources | {"sales.py": source})
        project.ctl("apply", "-f", project.folder / "sales.py")
        run = project.repair("sales", "--date", "2026-12-30")
        return project.files(run), project.latest("sales.hourly")

    with workers_of(nodes, tmp_path):
        expected, on_worker = files_with(labels={"pool": "a"})
    files, in_image = files_with(image=PYTHON_IMAGE, container=engine)
    assert len(expected) == 3
    assert files == expected
    assert in_image["request"]["url"].endswith(PYTHON_IMAGE)
    assert in_image["metrics"]["hourly.rows"] == on_worker["metrics"]["hourly.rows"]
    assert on_worker["response"] in in_image["response"]


def test_the_steps_of_a_pipeline_pass_values_between_all_places(project, tmp_path, monkeypatch):
    project.write({"shops.py": SHOPS})
    project.ctl("apply", "-f", project.folder / "shops.py")
    assert project.run("shops")["status"] == "failed"
    assert project.latest("shops.total")["metrics"]["total"] == 11
    failed = project.latest("shops.share")
    assert failed["error"].startswith("exit status 1")
    assert failed["cause_line"].startswith("ZeroDivisionError")
    assert project.node.request("GET", f"/api/v1/executions/{failed['id']}/files/stack")[
        "exceptions"
    ]
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    assert "total=11" in project.try_ctl("try", project.folder / "shops.py").output
    debugged = project.ctl("run", "debug", project.latest("shops.letters")["id"])
    assert f"not in {PYTHON_IMAGE}" in debugged.output


@each_engine
def test_a_shell_image_gets_what_a_worker_gets(project, engine):
    script = """#!/bin/sh
        echo "$CHRONOS_DATE $CHRONOS_PERIOD_END $(cat word) $KEY $(id -u)"
        echo changed > word
        cat "$CHRONOS_UPSTREAM"/*/large.bin > "$CHRONOS_FILES/copy of März.bin"
        echo "$KEY" > key.txt
        echo rows=7 >> "$CHRONOS_OUTPUT"
    """
    large = os.urandom(20 << 20)
    project.write({"run.sh": script, "word": "one", "large.bin": large})
    source = job(f"source-{engine}", 'cp large.bin "$CHRONOS_FILES"', code=".")
    project.apply(source | {"schedule": "@daily", "covers": "day"})
    project.repair(source["name"], "--date", day(2))
    (project.folder / "large.bin").unlink()
    command = {"run": "./run.sh", "env": {"KEY": "${secret:key}"}}
    reader = job_in(engine, "reader", command, dependencies=[source["name"]], schedule=None)
    restricted = {
        "name": "it",
        "securityContext": {"runAsUser": 77, "readOnlyRootFilesystem": True},
    }
    manifest = {"kind": "PodTemplate", "template": {"spec": {"containers": [restricted]}}}
    options = {"user": "77", "network": "none"} if engine == "container" else {"manifest": manifest}
    project.apply(reader | {engine: {"connection": engine} | options})
    run = project.repair(reader["name"], "--date", day(2))
    assert re.fullmatch(rf"{day(2)} {day(1)}T00:00:00\S* one \*\*\* 77\n", run["response"])
    assert project.files(run) == {"copy of März.bin": large}
    assert run["metrics"]["rows"] == 7
    assert "because of a secret in it: key.txt" in run["warnings"][0]
    assert "unchanged" in project.apply().stdout


@each_engine
def test_a_retry_starts_afresh_and_a_failure_keeps_its_files(project, engine):
    command = 'echo $CHRONOS_ATTEMPT >> word; cat word > "$CHRONOS_FILES/seen"; exit 3'
    project.write({"word": "new\n"})
    retries = {"retry_policy": {"max_attempts": 2, "initial_interval": "1s"}}
    project.apply(job(f"retry-{engine}", command, code="."))  # it begins as a command on the node
    project.apply(job_in(engine, "retry", command, guarantee="at_least_once", **retries))
    run = project.run(f"retry-{engine}")
    assert (run["status"], run["attempts"], run["error"]) == ("failed", 2, "exit status 3")
    assert project.files(run) == {"seen": b"new\n2\n"}


@each_engine
def test_the_working_folder_moves_between_a_node_and_an_image(project, engine):
    line = (
        "echo x >> word; mkdir -p empty v1; ln -sfn v1 latest; rm -f old; "
        "head -c 1500000 /dev/zero >> v1/data.db; cat word; wc -c < latest/data.db; ls"
    )
    project.write({"word": "", "old": ""})
    on_node = job(f"lasting-{engine}", line, code=".")
    for number, document in enumerate([job_in(engine, "lasting", line), on_node] * 2, 1):
        project.apply(document)
        expected = ["x"] * number + [str(number * 1_500_000), "empty", "latest", "v1", "word"]
        assert project.succeed(on_node["name"])["response"].split() == expected


@each_engine
def test_a_file_that_cannot_be_stored_fails_the_run(project, engine):
    project.write({"word": ""})
    project.apply(job_in(engine, "linked", 'ln -s word "$CHRONOS_FILES/result"'))
    run = project.run(f"linked-{engine}")
    assert (run["status"], "result was not stored" in run["error"]) == ("failed", True)


@each_engine
@pytest.mark.parametrize(
    ("ending", "stored"),
    [("echo $T", {"user": b"ann\n"}), ("echo the server is down; exit 1", {})],
    ids=["succeeds", "fails"],
)
def test_a_login_s_file_with_its_token_is_not_stored(project, engine, ending, stored):
    files = 'echo $T > "$CHRONOS_FILES/session"; echo ann > "$CHRONOS_FILES/user"'
    login = {"run": f"T=l0gin-$((6 * 7))-t0k3n; {files}; {ending}", "image": IMAGE}
    login |= CONNECTIONS["container"] if engine == "container" else {"connection": engine}
    use = {"run": "true", "env": {"API_TOKEN": "${{ steps.login.output }}"}}
    nodes = {
        "login": {"type": engine, "config": login},
        "use": {"type": "script", "config": use},
    }
    name = f"login-{engine}-{len(stored)}"
    project.write({"word": ""})
    project.apply(
        {"kind": "workflow", "name": name, "code": ".", "nodes": nodes, "edges": ["login -> use"]}
    )
    assert project.run(name)["status"] == "failed"
    assert project.files(project.latest(f"{name}.login")) == stored


@each_engine
def test_a_closed_pipe_is_explained(project, engine):
    project.write({"word": ""})
    project.apply(job_in(engine, "closed", "set -o pipefail; busybox yes | busybox head -1"))
    assert "set +o pipefail" in project.run(f"closed-{engine}")["error"]


@each_engine
def test_a_command_that_times_out_can_save_its_work(project, engine):
    save = 'sleep 0.5; echo saved > "$CHRONOS_FILES/state"; exit 0'
    project.write({"work.sh": f"#!/bin/sh\ntrap '{save}' TERM\nwhile :; do sleep 0.1; done"})
    project.apply(job_in(engine, "slow", "./work.sh; echo never", timeout="6s"))
    run = project.run(f"slow-{engine}")
    assert run["error"].startswith("did not finish within")
    assert project.files(run) == {"state": b"saved\n"}


@each_engine
def test_a_run_whose_files_cannot_be_fetched_has_failed(project, engine):
    project.write({"word": ""})
    retries = {"guarantee": "at_least_once", "retry_policy": {"max_attempts": 2}}
    project.apply(job_in(engine, "gone", 'busybox rm -r "${CHRONOS_FILES%/*}"', **retries))
    run = project.run(f"gone-{engine}")
    assert (run["status"], run["attempts"]) == ("failed", 1)
    assert run["error"].startswith("the command succeeded, but its files could not be fetched")


@each_engine
def test_a_cancellation_ends_all_containers(project, engine, podman):
    project.write({"word": ""})
    project.apply(job_in(engine, "cancel", "echo started; sleep 600"))
    request = project.node.request
    run = request("POST", f"/api/v1/jobs/default/cancel-{engine}/trigger")["id"]
    wait_for_start(project.node, run)
    request("POST", f"/api/v1/executions/{run}/cancel")
    assert ended(project.node, run)["status"] == "cancelled"
    assert "running" not in {container["State"] for container in podman.containers()}


def test_the_uv_of_an_image_installs_the_locked_versions(project, tmp_path, monkeypatch):
    project.write({"main.py": "import tiny; print(tiny.VERSION)", "requirements.txt": "tiny"})
    engine = {"connection": "container", "network": "host"}
    engine |= {"volumes": [f"{find_uv()}:/usr/bin/uv:ro"], "env": {"PIP_NO_INDEX": "1"}}
    with package_index(tmp_path / "index", monkeypatch) as index:
        index.publish("tiny", "1.0")
        project.apply(job_in("container", "uv", "python main.py", PYTHON_IMAGE, container=engine))
        index.publish("tiny", "2.0")
        assert project.succeed("uv-container")["response"].endswith("\n1.0\n")


def test_packages_that_cannot_be_installed_fail_the_run(project):
    project.write({"requirements.txt": "six"})
    without_python = job_in("container", "shell", "echo ran")
    offline = {"run": "echo ran", "env": {"PIP_RETRIES": "0"}}
    project.apply(without_python, job_in("container", "offline", offline, PYTHON_IMAGE))
    # The notice is on standard error, so it may come before or after the output.
    response = project.succeed("shell-container")["response"]
    assert ("no packages are installed]" in response, "ran\n" in response) == (True, True)
    run = project.run("offline-container")
    assert run["error"].startswith("its packages could not be installed")
    assert "ran\n" not in run["response"]


def test_a_role_without_exec_is_named_as_the_cause(project, kubernetes):
    role = kubernetes.ask("GET", f"{ROLES}/roles/chronos").json()
    del role["metadata"]["resourceVersion"]
    rules = [rule for rule in role["rules"] if "pods/exec" not in rule["resources"]]
    kubernetes.ask("PUT", f"{ROLES}/roles/chronos", role | {"rules": rules})
    try:
        project.write({"word": ""})
        project.apply(job_in("kubernetes", "forbidden", "echo ran"))
        run = project.run("forbidden-kubernetes")
    finally:
        kubernetes.ask("PUT", f"{ROLES}/roles/chronos", role)
    assert (run["status"], run["response"]) == ("failed", "")
    assert "get and create on pods/exec" in run["error"]


def test_the_next_leader_fetches_the_files_of_work_that_ran_once(
    tmp_path, open_nodes, podman, kubernetes
):
    command = """
        echo started | busybox tee -a "$CHRONOS_FILES/starts"
        until [ -e /chronos/run/scratch/go ]; do sleep 0.1; done
    """

    def finish(run):
        name = f"chronos-{run.lower().replace('_', '-')}-1"
        names = [container["Names"][0] for container in podman.containers()]
        (main,) = [each for each in names if each.startswith(name) and "files" not in each]
        podman.ask("exec", "--detach", main, "sh", "-c", ": > /chronos/run/scratch/go")

    with ExitStack() as stack:
        nodes = open_nodes(stack, tmp_path / "nodes", 3)
        project = Project(tmp_path / "project", leader := nodes.leader())
        project.write({"word": ""})
        project.apply(
            *(job_in(engine, "long", command) | {"concurrency": "allow"} for engine in ENGINES)
        )
        names = ["long-container", "long-kubernetes", "long-kubernetes"]
        runs = [
            leader.request("POST", f"/api/v1/jobs/default/{name}/trigger")["id"] for name in names
        ]
        for run in runs:
            wait_for_start(leader, run)
        # Without its controller, the last Job cannot end, so its leader dies after it has stored
        # the files and released the pod, but before it has recorded the result.
        kubernetes.manager.stop()
        finish(runs[-1])
        released = {"labelSelector": f"chronos/execution-id={runs[-1]}"}
        released |= {"fieldSelector": "status.phase=Succeeded"}
        wait_for(lambda: kubernetes.ask("GET", "api/v1/pods", **released).json()["items"])
        assert leader.request("GET", f"/api/v1/executions/{runs[-1]}")["status"] == "running"
        leader.kill()
        kubernetes.manager.start()
        for run in runs[:-1]:
            finish(run)
        project.node = leader = nodes.leader()
        for run in runs:
            result = ended(leader, run)
            assert (result["status"], result["attempts"]) == ("success", 1), result["error"]
            assert project.files(result) == {"starts": b"started\n"}
