"""Browser tests of a run's results, and of their isolation from the console."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from playwright.sync_api import expect

from tests.kit.browser import current_accessibility_violations
from tests.kit.console import idle, navigate
from tests.kit.projects import Project, nodes_with_commands
from tests.kit.result_files import FIGURE, display, image, leave_files, notebook, parquet

pytestmark = pytest.mark.browser

PROBE = """
const attempts = {
  document: () => parent.document.title,
  cookie: () => document.cookie,
  storage: () => localStorage.getItem("session"),
  parentStorage: () => parent.sessionStorage.getItem("session"),
  navigation: () => { top.location.hash = "moved" },
}
const found = {origin}
for (const [name, attempt] of Object.entries(attempts)) {
  try { attempt(); found[name] = "allowed" } catch (error) { found[name] = error.name }
}
fetch(new URL("_stcore/host-config", document.baseURI), {credentials: "include"})
  .then(() => "allowed", () => "blocked")
  .then((request) => { document.body.dataset.found = JSON.stringify({...found, request}) })
"""
SCRIPT = f"<p>A page</p><script>{PROBE}</script>"
SVG = (
    '<?xml version="1.0"?><svg xmlns="http://www.w3.org/2000/svg" width="90" height="40">'
    f"<script><![CDATA[{PROBE}]]></script></svg>"
)
MARKUP = '<img src="x" onerror="window.ran = true">'


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


def test_a_stored_script_runs_but_cannot_reach_the_console(project, console, page):
    files = {
        "page.html": SCRIPT,
        "drawing.svg": SVG,
        "report.ipynb": notebook(display("text/html", SCRIPT), display("image/svg+xml", SVG)),
    }
    run = leave_files(project, "scripts", files)
    navigate(page, f"{console}/execution?id={run['id']}&run_tab=Results")
    frames = page.locator("iframe")
    expect(frames).to_have_count(4)
    refused = ("document", "cookie", "storage", "parentStorage", "navigation")
    expected = {"origin": "null", "request": "blocked"} | dict.fromkeys(refused, "SecurityError")
    for frame in frames.all():
        expect(frame).to_have_attribute("sandbox", "allow-scripts")
        found = frame.content_frame.locator("body[data-found]").get_attribute("data-found")
        assert json.loads(found) == expected

    # Without the sandbox, the same script gets everything.
    page.evaluate(f"() => {{ {PROBE} }}")
    found = json.loads(page.locator("body[data-found]").first.get_attribute("data-found"))
    assert set(found.values()) == {console, "allowed"}


@pytest.fixture
def other_site():
    """A server that lists the paths of the requests that it receives."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.paths.append(self.path)
            self.send_error(404)

        do_POST = do_GET  # noqa: N815  # the name that http.server looks for

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.paths, server.url = [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def results_that_load(url):
    markdown = f"![inline]({url}/inline.png?rows=42) ![named][a]\n\n[a]: {url}/named.png"
    html = f"""
        <link rel="stylesheet" href="{url}/style.css"><link rel="prefetch" href="{url}/prefetch">
        <img src="{url}/image.png"><iframe src="{url}/frame"></iframe><video src="{url}/video">
        </video><p style="background: url({url}/background.png)">A page</p>
        <script src="{url}/script.js"></script>
        <script>fetch("{url}/fetch"); navigator.sendBeacon("{url}/beacon")</script>"""
    svg = f'<svg xmlns="http://www.w3.org/2000/svg"><image href="{url}/drawn.png"/></svg>'
    logo = {"source": f"{url}/logo.png", "sizex": 1, "sizey": 1}
    figure = {"data": [{"type": "bar", "y": [1]}], "layout": {"images": [logo], "title": "Bars"}}
    shapes = {"type": "choropleth", "geojson": f"{url}/shapes.json", "locations": ["a"], "z": [1]}
    return {
        "notes.md": markdown,
        "page.html": html,
        "moved.html": f'<meta http-equiv="refresh" content="0; url={url}/refresh">',
        "left.html": f'<script>location = "{url}/navigation"</script>',
        "drawing.svg": svg,
        "figure.json": json.dumps(figure),
        "map.json": json.dumps({"data": [shapes], "layout": {"geo": {"visible": False}}}),
        "report.ipynb": notebook(
            display("text/markdown", markdown),
            display("text/html", html),
            display("application/vnd.plotly.v1+json", figure),
        ),
    }


def test_a_result_loads_nothing_from_another_site(project, console, page, other_site):
    run = leave_files(project, "loading", results_that_load(other_site.url))
    navigate(page, f"{console}/execution?id={run['id']}&run_tab=Results")
    expect(page.locator("iframe")).to_have_count(5)
    expect(page.locator(".js-plotly-plot")).to_have_count(3)
    expect(page.get_by_text("Bars")).to_have_count(2)
    page.wait_for_function("[...document.images].every((image) => image.complete)")
    idle(page)

    page.goto(f"{other_site.url}/visit")  # the browser can reach the site
    assert [path for path in other_site.paths if path != "/favicon.ico"] == ["/visit"]


def test_markup_in_other_files_stays_text(project, console, page):
    files = {
        "notes.md": f"# Notes\n\n{MARKUP}\n\n[a link](javascript:window.ran=true) for $5 or $7",
        "table.parquet": parquet(**{MARKUP: [MARKUP]}),
        f"{MARKUP}.txt": MARKUP,
        "report.ipynb": notebook(display("text/markdown", MARKUP)),
    }
    run = leave_files(project, "markup", files)
    navigate(page, f"{console}/execution?id={run['id']}&run_tab=Results")
    expect(page.get_by_text(MARKUP)).to_have_count(6)
    expect(page.get_by_text("for $5 or $7")).to_be_visible()
    expect(page.locator('img[src="x"], a[href^="javascript:"]')).to_have_count(0)
    assert page.evaluate("window.ran") is None


def test_results_are_stepped_through_downloaded_and_queried(project, console, page):
    files = {
        "chart.png": image("PNG"),
        "figure.json": FIGURE.to_json(),
        "figure.html": FIGURE.to_html(),
        "hourly.parquet": parquet(hour=[9, 10], amount=[1893.4, 3120.75]),
    }
    project.write({f"out/{name}": content for name, content in files.items()})
    command = 'cp out/* "$CHRONOS_FILES"; echo "made for $CHRONOS_DATE" > "$CHRONOS_FILES/day.txt"'
    project.apply(
        {"name": "sales", "schedule": "0 2 * * *", "covers": "day", "code": ".", "command": command}
    )
    for day in ("2025-03-01", "2025-03-02"):
        project.repair("sales", "--date", day)
    navigate(page, f"{console}/job?id=default/sales")
    expect(page.get_by_text("made for 2025-03-02")).to_be_visible()
    expect(page.get_by_role("img", name="chart.png")).to_have_js_property("naturalWidth", 40)
    expect(page.get_by_role("cell", name="1,893.40")).to_be_visible()
    expect(page.get_by_text("Revenue by shop")).to_be_visible()
    expect(page.frame_locator("iframe").get_by_text("Revenue by shop")).to_be_visible()
    expect(page.get_by_role("button", name="Later results")).to_be_disabled()

    page.get_by_role("button", name="Earlier results").click()
    expect(page.get_by_text("made for 2025-03-01")).to_be_visible()
    idle(page)
    assert not current_accessibility_violations(page)
    with page.expect_download() as download:
        page.get_by_test_id("stDownloadButton").first.click()
    assert download.value.suggested_filename == "chart.png"
    assert download.value.path().read_bytes() == files["chart.png"]

    page.get_by_role("link", name="Query all days").click()
    expect(page.get_by_text("run_file('sales', 'hourly.parquet')").first).to_be_visible()
