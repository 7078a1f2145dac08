"""Setups of teams, workers and crontab imports that release 0.1.3 broke."""

import json
from datetime import datetime, timedelta

from tests.kit.setups import Setup


def issue_key(setup, name, **fields):
    return setup.call("POST", "keys", {"name": name} | fields)["secret"]


def fire_time(run):
    return datetime.fromisoformat(run["scheduled_time"])


class OnCallRule(Setup):
    """Someone who may read all namespaces, but write only in one, pages that team for a tag."""

    since = "0.1.2"
    broken_on = ("0.1.3",)
    documents = """
{kind: user, name: olga, roles: [viewer]}
---
{kind: team, name: on-call, namespaces: [on-call], members: {olga: operator}}
---
name: checkout
namespace: gold-shop
schedule: "@yearly"
enabled: true
tags: {tier: gold}
retry_policy: {max_attempts: 1}
webhook: {url: TARGET/checkout}
"""
    rule = """
{kind: channel, name: pager, namespace: on-call, address: TARGET/pager}
---
{kind: rule, name: gold-jobs, namespace: on-call, tags: ["tier:gold"], channels: [pager]}
"""

    def respond(self, request):
        return 200 if request.path == "/pager" else 404, {}, b"{}"

    def use(self):
        self.create(self.rule, issue_key(self, "olgas", owner="olga"))
        self.run("gold-shop/checkout", status="failed")
        self.wait_for(lambda: self.received[-1].path == "/pager")
        page = self.received.pop()  # its text differs between releases
        assert "gold-shop/checkout" in page.body
        return json.loads(page.body)["event"]


class WorkerWithAnotherKey(Setup):
    """A machine moves to another team."""

    since = "0.1.2"
    broken_on = ("0.1.3",)

    def use(self):
        for team in ("old-team", "new-team"):
            key = issue_key(self, f"worker-of-{team}", roles=["worker"], namespaces=[team])
            worker = {"session": team, "labels": {"host": "moved"}, "places": 1}
            self.call("PUT", "workers/moved", worker, key)
            self.call("DELETE", f"workers/moved?session={team}", key=key)


class RunThatWaitsForItsWorker(Setup):
    since = "0.1.2"
    differs_on = ("0.1.3",)
    documents = """
        name: dump-on-laptop
        schedule: "@every 1s"
        enabled: false
        concurrency: forbid
        catch_up_window: 1s
        dispatch: {type: command, command: {run: "true", labels: {host: laptop}}}
    """

    def use(self):
        job = self.call("POST", "jobs/default/dump-on-laptop/enable")["id"]

        def runs(query=""):
            return self.call("GET", f"executions?job_id={job}{query}")["executions"]

        waiting, *_ = self.wait_for(lambda: runs("&status=pending"))
        # On a busy machine the scheduler lags the clock, so wait until it has passed the window.
        later = fire_time(waiting) + timedelta(seconds=3)
        self.wait_for(lambda: max(map(fire_time, runs())) >= later)
        worker = {"session": "s", "labels": {"host": "laptop"}, "places": 1}
        self.call("PUT", "workers/laptop", worker)
        claimed = self.call("POST", "workers/laptop/claim", {"session": "s", "turn": 1})
        self.call("POST", "jobs/default/dump-on-laptop/disable")
        return waiting["id"] in json.dumps(claimed)


class PersonalCrontab(Setup):
    """Its only line begins with a program that could also be a user."""

    since = "0.1.2"
    broken_on = ("0.1.3",)

    def use(self):
        file = self.folder / "my.tab"
        file.write_text("0 3 1 1 * tidy-up /srv/uploads\n")
        self.chronosctl("import", "crontab", file, "--host", "web1", "--namespace", "personal")
        (job,) = self.call("GET", "jobs?namespace=personal")["jobs"]
        return job["dispatch"]["command"]["run"]


class CrontabOfADeveloper(Setup):
    """A caller who may not run commands imports a `curl` line."""

    since = "0.1.2"
    broken_on = ("0.1.3",)

    def use(self):
        self.call(
            "POST",
            "imports/crontab?here=true&namespace=curl-lines&enabled=true",
            key=issue_key(self, "imports-crontabs", roles=["developer"]),
            content=self.fill("0 3 1 1 * curl TARGET/cron.php\n"),
            headers={"Content-Type": "application/octet-stream"},
        )
        (job,) = self.call("GET", "jobs?namespace=curl-lines")["jobs"]
        self.run(f"curl-lines/{job['name']}")
        assert [request.path for request in self.received] == ["/cron.php"]


class RolesLimitedToANamespace(Setup):
    """They get none of the abilities of `namespace:admin`, and lose none of their own."""

    since = "0.1.2"
    documents = "{kind: team, name: limited, namespaces: [limited]}"

    def use(self):
        scope = {"namespaces": ["limited"]}
        requests = (
            ("GET", "teams/limited", None),
            ("PATCH", "teams/limited", {"members": {"guest": "viewer"}}),
            ("GET", "keys/limited-admin", None),
            ("POST", "keys", {"name": "limited", "roles": ["viewer"]} | scope),
            ("POST", "calendars", {"name": "limited"}),
            ("POST", "schemas", {"name": "limited", "event_types": ["a"], "definition": {}}),
            ("GET", "auth/who-can?permission=job:read&namespace=limited", None),
        )
        keys = [
            issue_key(self, f"limited-{role}", roles=[role], **scope)
            for role in ("admin", "operator")
        ]
        return [self.request(*request, key).status_code for key in keys for request in requests]


class ScriptOfATeam(Setup):
    """A key with one namespace names a kind of report, and parses a table."""

    since = "0.1.3"
    documents = "{kind: rule, name: parsed, namespace: scripted, jobs: [scripted/*]}"

    def use(self):
        key = issue_key(self, "scripted", roles=["operator"], namespaces=["scripted"])
        self.chronosctl("--api-key", key, "report", "generate", "failures", "--format", "json")
        return self.chronosctl("--api-key", key, "alert", "rule", "list").splitlines()[0].split()
