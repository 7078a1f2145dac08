"""Tests that a node's history agrees with what happened in a real Kubernetes API."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.kit.cluster import Cluster, wait_for
from tests.kit.kubernetes_jobs import open_site
from tests.kit.servers.kubernetes import CRONJOBS, JOBS

pytestmark = [pytest.mark.external, pytest.mark.delivery]

PODS = "api/v1/namespaces/default/pods"
QUOTAS = "api/v1/namespaces/default/resourcequotas"
ONCE = {"retry_policy": {"max_attempts": 1}}
TWICE = {"retry_policy": {"max_attempts": 2}}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("kubernetes")
    with open_site(folder, Cluster(folder, 1)) as opened:
        yield opened


def shell(script):
    return {"image": "any", "command": ["sh", "-c", script]}


def until(file):
    return f"while [ ! -e {file} ]; do sleep 0.1; done"


def wait_for_output(site, run, text):
    wait_for(lambda: text in site.api("GET", f"executions/{run}/output")["text"], what=text)


def wait_for_completion(site, run):
    wait_for(lambda: site.objects(JOBS, run)[0]["status"].get("completionTime"))


def test_a_job_is_tracked_through_a_restart_during_an_outage(site, tmp_path):
    site.api("POST", "secrets", {"name": "db", "value": "old-password"})
    script = f"echo one; {until(tmp_path / 'go')}; echo $TOKEN"
    options = shell(script) | {"env": {"TOKEN": "${secret:db}"}}
    run = site.start("restart", options, guarantee="at_most_once", **ONCE)
    wait_for_output(site, run, "one")
    site.api("PUT", "secrets/default/db", {"name": "db", "value": "new-password"})
    site.relay.cut()
    site.nodes.nodes[0].kill()
    site.nodes.start()
    (tmp_path / "go").touch()
    wait_for_output(site, run, "waiting for the server")
    site.relay.open()
    ended = site.ended(run)
    assert (ended["status"], ended["response"], ended["attempts"]) == ("success", "one\n***\n", 1)
    assert site.starts(run) == 1


@pytest.mark.parametrize("status", ["cancelled", "success"])
def test_a_cancellation_during_an_outage_reports_what_happened(site, tmp_path, status):
    run = site.start(f"cancel-{status}", shell(f"echo one; {until(tmp_path / 'go')}"))
    wait_for_output(site, run, "one")
    site.relay.cut()
    if status == "success":
        (tmp_path / "go").touch()
        wait_for_completion(site, run)
    with ThreadPoolExecutor() as pool:
        pool.submit(site.api, "POST", f"executions/{run}/cancel")
        wait_for_output(site, run, "waiting for the server")
        assert site.run(run)["status"] == "running"
        site.relay.open()
    assert site.ended(run)["status"] == status
    assert len(site.objects(PODS, run)) == (status == "success")


def test_a_replacement_waits_for_the_grace_period(site, tmp_path):
    order, go = tmp_path / "order", tmp_path / "go"
    cleanup = f"echo stopping; {until(go)}; echo ended >> {order}; exit"
    script = f"trap '{cleanup}' TERM; echo began | tee -a {order}; {until(go)}"
    first = site.start("replace", shell(script), concurrency="replace")
    wait_for_output(site, first, "began")
    second = site.trigger("replace")
    wait_for_output(site, first, "stopping")
    assert [site.run(run)["status"] for run in (first, second)] == ["running", "pending"]
    go.touch()
    assert [site.ended(run)["status"] for run in (first, second)] == ["cancelled", "success"]
    assert order.read_text().split() == ["began", "ended", "began"]


def test_a_cronjob_keeps_its_deadline_and_is_retried(site):
    pod = {"restartPolicy": "Never", "containers": [{"name": "it", **shell("exit 3")}]}
    job = {"activeDeadlineSeconds": 7200, "backoffLimit": 0, "template": {"spec": pod}}
    spec = {"schedule": "@daily", "suspend": True, "jobTemplate": {"spec": job}}
    site.kubernetes.ask("POST", CRONJOBS, {"metadata": {"name": "long"}, "spec": spec})
    own = {"timeout": "10m", **TWICE}
    for name, fields, expected in (("inherits", TWICE, [7200] * 2), ("overrides", own, [610, 610])):
        run = site.start(name, {"cronjob": "long"}, **fields)
        assert site.ended(run)["status"] == "failed"
        assert [job["spec"]["activeDeadlineSeconds"] for job in site.objects(JOBS, run)] == expected


def test_a_sidecar_decides_neither_the_result_nor_the_output(site):
    sidecar = {"name": "proxy", "restartPolicy": "Always", **shell("echo proxy; sleep 600")}
    pod = {"initContainers": [sidecar], "containers": [{"name": "it", **shell("echo a.csv")}]}
    options = {"manifest": {"kind": "PodTemplate", "template": {"spec": pod}}}
    run = site.start("sidecar", options, success_condition="response.body == 'a.csv'", **ONCE)
    assert (site.ended(run)["status"], site.run(run)["response"]) == ("success", "a.csv\n")


def test_a_retry_after_a_false_condition_starts_a_new_job(site):
    options = shell("echo $CHRONOS_ATTEMPT") | {"keep": "0s"}
    run = site.start("condition", options, success_condition="response.body == '2'", **TWICE)
    assert (site.ended(run)["status"], site.starts(run)) == ("success", 2)


def test_output_continues_after_a_rotation_and_a_broken_stream(site, tmp_path):
    script = f"echo a long first line; {until(tmp_path / 'go')}; echo disk full; exit 1"
    run = site.start("rotation", shell(script), **ONCE)
    wait_for_output(site, run, "first line")
    site.kubernetes.kubelet.rotate_logs()
    site.relay.reset()
    (tmp_path / "go").touch()
    first, _, marker, last = site.ended(run)["response"].splitlines()
    assert (first, "rotated" in marker, last) == ("a long first line", True, "disk full")


@pytest.mark.parametrize(("cause", "reason"), [("drain", "was evicted"), ("disk", "Evicted: disk")])
def test_an_eviction_is_named(site, cause, reason):
    run = site.start(cause, shell("trap 'exit 0' TERM; sleep 600 & echo one; wait"), **ONCE)
    wait_for_output(site, run, "one")
    if cause == "disk":
        site.kubernetes.kubelet.evict_all("disk")
    else:
        name = site.objects(PODS, run)[0]["metadata"]["name"]
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        site.kubernetes.ask("POST", f"{PODS}/{name}/eviction", eviction)
    assert reason in site.ended(run)["error"]


def test_an_invalid_image_name_fails_at_once(site):
    ended = site.ended(run := site.start("invalid", {"image": "INVALID"}, timeout="1h"))
    assert (ended["status"], ended["attempts"], site.objects(JOBS, run)) == ("failed", 1, [])
    assert "InvalidImageName" in ended["error"]


def test_a_run_waits_for_an_exceeded_quota(site):
    quota = {"metadata": {"name": "none"}, "spec": {"hard": {"count/jobs.batch": "0"}}}
    site.kubernetes.ask("POST", QUOTAS, quota)
    wait_for(lambda: site.kubernetes.ask("GET", f"{QUOTAS}/none").json()["status"].get("used"))
    empty = {
        "metadata": {"name": "probe"},
        "spec": {
            "template": {
                "spec": {"restartPolicy": "Never", "containers": [{"name": "it", "image": "any"}]}
            }
        },
    }
    wait_for(
        lambda: (
            "exceeded" in site.kubernetes.ask("POST", JOBS, empty, fails=True, dryRun="All").text
        )
    )
    run = site.start("quota", shell("true"), **ONCE)
    wait_for_output(site, run, "exceeded quota")
    site.kubernetes.ask("DELETE", f"{QUOTAS}/none")
    assert (site.ended(run)["status"], site.starts(run)) == ("success", 1)
