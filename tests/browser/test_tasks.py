"""The console's most common tasks, each from Overview and within a limit of clicks.

Typing and choosing the field to type in are not counted. The node is set up as by
`make run COMMANDS=host`. The first tests use it empty, and the others load the demo company.
"""

from __future__ import annotations

import json
import re
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import Page, expect

from tests.contract.importers import kubernetes
from tests.kit.browser import accessibility_violations, fill
from tests.kit.cluster import Cluster, Node, job, wait_for
from tests.kit.console import choose_in_menu, idle, navigate
from tests.kit.mailbox import mailbox

pytestmark = [pytest.mark.browser, pytest.mark.analytics]

SAVE_JOB = re.compile("Save(?! and run)")
CRONTAB = """\
MAILTO=ops@example.org
30 1 * * * /usr/local/bin/rotate-logs --keep 7
*/10 * * * * curl -fsS http://127.0.0.1:9/ping
0 6 * * 1-5 cd /srv/app && ./digest.sh >> /var/log/digest.log 2>&1
"""
TAB_PRESSES_MAX = 60


class User:
    """Operates the console, and counts the clicks."""

    def __init__(self, page, url):
        self.page, self._url, self._clicks = page, url, 0

    @contextmanager
    def task(self, *, clicks):
        navigate(self.page, f"{self._url}/")
        yield self.page
        assert self._clicks <= clicks

    def click(self, role, name):
        """Click the first element that has a role and a name, apart from its icon or shortcut."""
        pattern = re.compile(f"(^| ){name}( |$)") if isinstance(name, str) else name
        self.click_on(self.page.get_by_role(role, name=pattern).first)

    def choose(self, entry):
        """Choose an entry of the menu of rare actions in the page's header."""
        idle(self.page)
        choose_in_menu(self.page, entry)
        self._clicks += 2

    def click_on(self, element):
        element.wait_for()
        idle(self.page)  # Streamlit can drop a click while it is still drawing the page
        element.click()
        self._clicks += 1

    def type(self, label, text):
        idle(self.page)
        expect(self.page.get_by_label(label, exact=True)).to_have_count(1)
        fill(self.page, label, text)

    def upload(self, file, text):
        file.write_text(text)
        self.page.locator("input[type=file]").set_input_files(file)
        self._clicks += 1

    def tab_to(self, element, key="Tab"):
        element.wait_for()
        idle(self.page)
        for _ in range(TAB_PRESSES_MAX):
            self.page.keyboard.press(key)
            if element.evaluate("element => element.matches(':focus')"):
                return
        pytest.fail(f"the Tab key does not reach {element}")


@pytest.fixture(scope="module")
def node(tmp_path_factory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("tasks")
    settings = {
        "dispatcher": {"commands": {"modes": ["host"]}},
        "cluster": {"backup_folders": [str(folder / "backups")]},
    }
    (folder / "config.json").write_text(json.dumps(settings))
    cluster = Cluster(folder, 1)
    cluster.nodes[0].flags = ("--config", str(folder / "config.json"))
    yield cluster.start().nodes[0]
    cluster.stop()


@pytest.fixture(scope="module")
def company(node: Node) -> None:
    node.request("POST", "/api/v1/demo?company=true")

    def slower_jobs():
        return [row["job_name"] for row in get(node, "findings?type=slowdown")["findings"]]

    wait_for(lambda: "index-rebuild" in slower_jobs(), 300, what="the slowdown is found")


@pytest.fixture
def user(tab: Page, console: str) -> User:
    return User(tab, console)


def get(node, path):
    return node.request("GET", f"/api/v1/{path}")


def run(node, name):
    return node.request("POST", f"/api/v1/jobs/default/{name}/trigger", params={"wait": "60s"})


def test_create_an_http_job_from_a_sentence(user: User, node: Node) -> None:
    with user.task(clicks=2) as page:
        user.click("button", "Create your first job")
        user.type("Name", "echo")
        user.type("URL", f"{node.url}/echo")
        user.type("Schedule", "on 29 February at 2am")
        user.click("button", SAVE_JOB)
        page.wait_for_url("**/job?id=*")
    created = get(node, "jobs/default/echo")
    assert (created["schedule"], created["retry_policy"]["max_attempts"]) == ("0 2 29 2 *", 3)


def test_run_a_shell_command(user: User) -> None:
    with user.task(clicks=3) as page:
        user.click("button", "New job")
        user.type("Schedule", "run /bin/uname every night at 2am")
        user.click("button", "Use these values")
        user.click("button", "Save and run now")
        expect(page.get_by_role("main")).to_contain_text("Linux")


def test_get_an_email_when_a_job_fails(user: User, node: Node) -> None:
    with mailbox() as box:
        with user.task(clicks=2) as page:
            user.click("link", "Add a channel")
            user.type("Recipients ∗", "ops@example.com")
            user.type("SMTP server ∗", "127.0.0.1")
            user.type("Port", str(box.port))
            user.click("button", re.compile("^Save$"))
            expect(page.get_by_role("button", name="Send test", exact=False).first).to_be_visible()
        failing = job("upload", f"{node.url}/echo?status=507", schedule="@yearly")
        node.request("POST", "/api/v1/jobs", json=failing | {"retry_policy": {"max_attempts": 1}})
        run(node, "upload")
        wait_for(lambda: box.mails, what="the mail")
        assert box.mails[0][1]["Subject"] == "upload failed"
        node.request("DELETE", "/api/v1/jobs/default/upload")
        for channel in get(node, "channels")["channels"]:
            node.request("DELETE", f"/api/v1/channels/{channel['name']}")


def test_find_out_why_a_run_failed_and_run_it_again(user: User, node: Node) -> None:
    command = "seq 225; echo 'ERROR: disk full'; exit 3"
    target = {"type": "command", "command": {"run": command}}
    document = {"name": "dump", "schedule": "@yearly", "dispatch": target}
    document |= {"enabled": True, "retry_policy": {"max_attempts": 1}}
    node.request("POST", "/api/v1/jobs", json=document)
    failed = run(node, "dump")["id"]
    with user.task(clicks=5) as page:
        user.click("link", "ERROR: disk full")
        page.wait_for_url(f"**/execution?id={failed}")
        expect(page.locator(".st-key-section_output")).to_contain_text("ERROR: disk full")
        expect(page.get_by_text("ERROR: disk full", exact=True).first).to_be_in_viewport()
        user.click("button", "Run again")
        user.click("button", re.compile("^Run$"))
        page.wait_for_url(lambda url: failed not in url)
    assert get(node, f"executions/{page.url.rpartition('=')[2]}")["replay_of"] == failed


def test_build_a_workflow_fix_a_failed_step_and_resume(user: User, node: Node) -> None:
    first_url = node.url + node.request("POST", "/api/v1/bins", json={"name": "a"})["capture_path"]
    working_url = f"{node.url}/echo"
    urls = {"http": first_url, "http-2": f"{working_url}?status=404", "http-3": working_url}
    with user.task(clicks=13) as page:
        user.click("link", "Jobs")
        user.choose("New workflow")
        expect(page.get_by_label("YAML")).to_contain_text("nodes: {}")
        user.type("Name", "three-steps")
        for name, url in urls.items():
            user.click("button", "Add step" if name == "http" else "Add next step")
            expect(page.locator(".st-key-section_step_form strong").first).to_have_text(name)
            user.type("URL ∗", url)
            expect(page.get_by_label("YAML")).to_contain_text(url)
        user.click("button", "Save")
        page.wait_for_url("**id=job_*")
        user.click("button", "Run now")
        user.click("button", re.compile("^Run$"))
        expect(page.locator(".st-key-run_outcome")).to_contain_text("http-2: HTTP 404")
        failed = page.locator(".st-key-workflow_step")
        expect(failed).to_contain_text("/echo?status=404")

        user.click("link", "Edit step")
        expect(page.get_by_label("URL ∗", exact=True)).to_have_value(urls["http-2"])
        expect(page.get_by_label("Name", exact=True)).to_have_value("three-steps")
        expect(page.locator(".react-flow__node.selected strong")).to_have_text("http-2")
        user.type("URL ∗", working_url)
        user.click("button", "Save and resume")
        expect(page.locator(".st-key-run_outcome")).to_contain_text("success")
        expect(page.locator(".st-key-run_steps")).to_contain_text(re.compile(r"http\s*reused"))
    assert len(get(node, "bins/a/-/captures")["captures"]) == 1


def test_start_a_job_from_a_webhook(user: User, node: Node) -> None:
    node.request("POST", "/api/v1/jobs", json=job("deploy", f"{node.url}/echo", schedule="@yearly"))
    with user.task(clicks=6) as page:
        user.click("link", "Jobs")
        user.click("link", "Triggers")
        user.click("button", "New trigger")
        user.click("combobox", "Job to start")
        user.click("option", re.compile("deploy"))
        user.click("button", "Create")
        shown = page.locator(".st-key-section_trigger_webhook code")
        expect(shown).to_have_count(2)
    url, secret = shown.all_inner_texts()
    httpx.post(url, json={}, headers={"Authorization": f"Bearer {secret}"}).raise_for_status()
    wait_for(lambda: get(node, "jobs/default%2Fdeploy/executions")["total"], what="the job runs")


def test_import_a_crontab(user: User, tmp_path: Path) -> None:
    with user.task(clicks=5) as page:
        user.click("link", "Jobs")
        user.choose("Import jobs")
        user.upload(tmp_path / "small.crontab", CRONTAB)
        user.click("button", "Import 3 jobs")
        expect(page.get_by_role("link", name="default/digest.sh-4")).to_be_visible()


def test_import_a_kubernetes_cronjob(user: User, node: Node, tmp_path: Path) -> None:
    with user.task(clicks=6) as page:
        user.click("link", "Jobs")
        user.choose("Import jobs")
        user.upload(tmp_path / "cronjob.yaml", kubernetes.many(1))
        expect(page.get_by_role("button", name="Import 1 job")).to_be_disabled()
        user.click("button", "Add connection")
        page.get_by_role("dialog").get_by_role("textbox", name="URL ∗").fill("https://127.0.0.1:9")
        user.type("Token", "token")
        user.click("button", "Save and import")
        expect(page.get_by_role("link", name="default/job-0")).to_be_visible()
    target = get(node, "jobs/default/job-0")["dispatch"]["kubernetes"]
    assert target["connection"] == "default/kubernetes"


def test_give_a_user_read_access_to_a_namespace(user: User, node: Node) -> None:
    with user.task(clicks=7) as page:
        user.click("link", "Settings")
        user.click("link", "Access")
        expect(page.get_by_text("Logins are off").first).to_be_visible()
        user.click("button", "Give access")
        form = page.get_by_role("dialog", name="Give access")
        form.get_by_role("textbox", name="User name").fill("bob")
        user.click("combobox", "Namespaces")
        expect(form.get_by_text("What bob will be able to do")).to_be_visible()
        page.keyboard.type("web")
        page.keyboard.press("Enter")
        expect(form.get_by_text("will be able to do in web")).to_be_visible()
        # The open list of namespaces hides the roles of the other elements.
        user.click_on(form.get_by_text("Save access"))
        expect(page.get_by_text("bob now has the role viewer in web")).to_be_visible()
    for namespace, expected in (("web", ["bob"]), ("default", [])):
        allowed = get(node, f"auth/who-can?permission=job:read&namespace={namespace}")
        assert allowed["users"] == expected


def test_set_up_a_nightly_backup(user: User, node: Node) -> None:
    with user.task(clicks=4) as page:
        user.click("link", "Settings")
        user.click("link", "Backups")
        user.click("button", "New backup")
        user.click("button", "Create")
        expect(page.get_by_text("chronos restore").first).to_be_visible()
    backup = get(node, "backups/backup")
    assert backup["daily_at"] == "02:00"
    wait_for(lambda: any(Path(backup["place"]).rglob("state-*")), what="the backup is written")
    node.request("DELETE", "/api/v1/backups/backup")


def test_install_a_template(user: User, node: Node) -> None:
    with user.task(clicks=3) as page:
        user.click("link", "Marketplace")
        user.click("link", "Check an HTTP endpoint")
        user.type("Address ∗", f"{node.url}/echo")
        user.click("button", "Install")
        page.wait_for_url("**/job?id=*")
    assert get(node, "jobs/default/http-health-check")["enabled"]


def test_replay_a_run(user: User, ended: dict[str, str]) -> None:
    with user.task(clicks=1) as page:
        user.click("link", "Replay")
        expect(page.locator(".st-key-section_replay_step")).to_contain_text("503")
        idle(page)
        page.keyboard.press("Home")
        expect(page.locator(".st-key-section_replay_step")).to_contain_text("Schedule")


def test_a_job_is_created_and_its_failure_is_found_by_keyboard(user: User, node: Node) -> None:
    with user.task(clicks=0) as page:
        page.keyboard.press("n")
        user.tab_to(page.get_by_label("Schedule", exact=True))
        page.keyboard.type("run /bin/false every night at 2am, retry once")
        page.keyboard.press("Enter")
        user.tab_to(page.get_by_role("button", name="Use these values"))
        page.keyboard.press("Enter")
        expect(page.get_by_label("Name", exact=True).first).to_have_value("false")
        user.tab_to(page.get_by_role("button", name="Save and run now"), "Shift+Tab")
        page.keyboard.press("Enter")
        expect(page.locator(".st-key-run_outcome")).to_contain_text("exit status 1")
    if get(node, "jobs/default/false")["enabled"]:
        wait_for(lambda: get(node, "incidents?job_id=false")["total"], what="its incident opens")
    with user.task(clicks=0) as page:
        row = page.locator(".item", has_text="false failed")
        user.tab_to(row.get_by_role("link", name="exit status 1"))
        page.keyboard.press("Enter")
        expect(page.locator(".st-key-run_outcome")).to_contain_text("exit status 1")


@pytest.mark.usefixtures("company")
def test_find_out_what_got_slower(user: User) -> None:
    with user.task(clicks=2) as page:
        assert not accessibility_violations(page)
        user.click("link", "Explore")
        tile = page.locator(".tile", has_text="index-rebuild")
        expect(tile).to_contain_text(re.compile(r"\d min\s*\+\d+% since \d"))


def explore(user, **choices):
    """Choose options on the Explore page."""
    for label, option in choices.items():
        idle(user.page)
        if label == "Jobs":
            user.click("button", "all jobs")
            idle(user.page)
        user.page.get_by_role("combobox", name=label.replace("_", " ")).fill(option)
        user.click("option", re.compile(f"(^|/){option}$".replace("/", r"\/")))
        user.page.keyboard.press("Escape")
        user.page.get_by_role("heading", name="Explore").click(force=True)  # closes a menu
    idle(user.page)


def drag_over_chart(page, start, end):
    """Drag between two points, which are given as shares of the plot's width and height."""
    idle(page)
    box = page.locator(".nsewdrag").first.bounding_box()
    for (x, y), action in ((start, page.mouse.down), (end, page.mouse.up)):
        page.mouse.move(box["x"] + x * box["width"], box["y"] + y * box["height"], steps=5)
        action()


@pytest.mark.usefixtures("company")
def test_find_out_why_some_runs_are_slow(user: User) -> None:
    with user.task(clicks=3) as page:
        user.click("link", "Explore")
        user.click("link", "margin-report")
        explore(user, Chart="distribution")
        expect(page.get_by_role("main")).to_contain_text(re.compile(r"distribution\s+\d\d runs"))
        drag_over_chart(page, (0.33, 0.5), (0.999, 0.5))
        differences = page.locator(".st-key-section_differences")
        expect(differences).to_contain_text("search-reindex is running at the same time")
        page.reload()
        expect(differences).to_contain_text("search-reindex is running at the same time")


@pytest.mark.usefixtures("company")
def test_find_the_loads_without_rows(user: User) -> None:
    with user.task(clicks=6) as page:
        user.click("link", "Explore")
        explore(user, Measure="rows")
        user.click("link", "orders-load")
        expect(page.get_by_role("main")).to_contain_text("rows of each run")
        drag_over_chart(page, (0.7, 0.5), (0.9999, 0.5))
        page.wait_for_url("**/explore?*until=*")
        idle(page)
        page.locator(".scatterlayer .trace").first.locator(".point").last.click(force=True)
        page.wait_for_url("**/execution?id=*")
        expect(page.get_by_role("main")).to_contain_text("warning")


@pytest.mark.usefixtures("company")
def test_find_the_slowest_hour_and_whether_it_also_fails(user: User) -> None:
    with user.task(clicks=6) as page:
        user.click("link", "Explore")
        explore(user, Chart="bars", Jobs="report-build", Group_by="hour")
        expect(
            page.get_by_label(re.compile(r"median at most [\d.]+ min \(1[56]:00\)"))
        ).to_be_visible()
        explore(user, Measure="Failure rate")
        expect(page.get_by_label(re.compile(r"rate at most [\d.]+% \(1[56]:00\)"))).to_be_visible()


@pytest.mark.usefixtures("company")
def test_accept_a_schedule_recommendation(user: User, node: Node) -> None:
    before = get(node, "jobs/demo-data/report-build")["schedule"]
    with user.task(clicks=5) as page:
        user.click("link", "Schedules")
        row = page.locator(".item", has_text="report-build")
        user.click_on(row.get_by_label("More for report-build"))
        user.click_on(row.get_by_role("button", name="Apply"))
        expect(page.get_by_text("Recommendation applied")).to_be_visible()
    assert get(node, "jobs/demo-data/report-build")["schedule"] != before


@pytest.mark.usefixtures("company")
def test_chart_a_query_and_get_a_pdf_and_a_workbook(user: User) -> None:
    with user.task(clicks=5) as page:
        user.click("link", "SQL")
        query = "SELECT namespace, count(*) AS runs FROM executions GROUP BY ALL"
        page.get_by_role("textbox", name="Query", exact=True).fill(query)
        user.click("button", "Run")
        user.click("button", "Export")
        with page.expect_download() as pdf:
            user.click("button", "PDF")
        with page.expect_download() as workbook:
            user.click("button", "Excel")
    assert Path(pdf.value.path()).read_bytes().startswith(b"%PDF")
    with zipfile.ZipFile(workbook.value.path()) as book:
        assert b"<c:barChart>" in book.read("xl/charts/chart1.xml")


@pytest.mark.usefixtures("company")
def test_view_costs(user: User) -> None:
    with user.task(clicks=3) as page:
        user.click("link", "Reports")
        user.click("button", "Switch report")
        user.click("menuitem", "Costs")
        expect(page.get_by_role("heading", name="Needs action")).to_be_hidden()
        expect(page.locator(".figure").first).to_contain_text(re.compile(r"\$\d"))
