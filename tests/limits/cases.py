"""A case for each row of the table of limits.

A case takes the node and an amount, and sends input of that amount. It returns the response, or the
error of a run, which is "" if the run succeeded.
"""

from __future__ import annotations

import io
import json
import zipfile
from datetime import UTC, date, datetime, timedelta

from app.features.imports.writes import ROW_BYTES
from engine.core import limits
from tests.features.imports.cases import PAST_RUN
from tests.kit.certificates import Authority
from tests.kit.cluster import wait_for
from tests.kit.modules import constant_plugin

START = datetime(2020, 1, 1, tzinfo=UTC)
EVENT = {
    "specversion": "1.0",
    "id": "1",
    "source": "/",
    "type": "unused",
    "data": "",
    "time": "2020-01-01T00:00:00Z",
}
LOGIN = {"user": "nobody", "password": "wrong"}
CRONTAB = "imports/crontab?direct=true&dry_run=true&namespace=greedy"
TEMPLATES = "templates?namespace=greedy"
CRON_LINE = "0 3 * * * curl http://127.0.0.1:9/{}\n"
KUBERNETES = "imports/kubernetes?dry_run=true&namespace=greedy"
CRON_JOB = """
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup}
spec:
  schedule: 0 3 * * *
  jobTemplate: {spec: {template: {spec: {containers: [{name: main, image: busybox}]}}}}
"""
NOTHING = {"type": "transform", "config": {"output": 1}}


def padded(document, size):
    return json.dumps(document).ljust(size)


def names(count, pattern="a{}"):
    return [pattern.format(number) for number in range(count)]


def pairs(count):
    return dict.fromkeys(names(count), "v")


def nested(depth):
    return json.loads("[" * depth + "0" + "]" * depth)


def duration(microseconds):
    return f"{microseconds // 1_000}ms"


def after_start(**length):
    return f"{START + timedelta(**length):%Y-%m-%dT%H:%M:%S.%fZ}"


def parts(total, size):
    """Return texts of at most `size` characters that have `total` characters together."""
    return ["x" * min(size, total - start) for start in range(0, total, size)]


def job(fields):
    return lambda node, n: node.send("jobs", node.job(**fields(n)))


def webhook(fields):
    return job(lambda n: {"webhook": {"url": "http://127.0.0.1:9", "method": "POST"} | fields(n)})


def dispatch(protocol, options):
    return job(lambda n: {"webhook": None, "dispatch": {"type": protocol, protocol: options(n)}})


def command(options):
    return dispatch("command", lambda n: {"run": "true"} | options(n))


def message(options):
    return dispatch("nats", lambda n: {"url": "nats://127.0.0.1:9", "subject": "a"} | options(n))


def workflow(fields):
    return lambda node, n: node.send("workflows", node.named(nodes={"a": NOTHING}) | fields(n))


def resource(plural, fields):
    return lambda node, n: node.send(plural, node.named(**fields(n)))


def global_resource(plural, fields):
    return lambda node, n: node.send(plural, {"name": node.name()} | fields(n), by="root")


def trigger(fields):
    def case(node, n):
        document = node.named(job=node.new_job(), event_types=["never"])
        return node.send("triggers", document | fields(n))

    return case


def plugin(fields):
    def case(node, n):
        module = node.ok("plugins/-/modules", constant_plugin("{}"), by="root", media="wasm")
        document = {"name": node.name(), "module": module["module"], "enabled": False}
        return node.send("plugins", document | fields(n), by="root")

    return case


def policy(rules):
    fields = {"namespaces": ["nowhere"], "action": "warn"}
    return lambda node, n: node.send(
        "policies", fields | {"id": node.name(), "rules": rules(n)}, by="root"
    )


def post(path, body, **options):
    return lambda node, n: node.send(path, body(n), **options)


def on_job(action, body):
    return lambda node, n: node.send(f"jobs/{node.new_job()}/{action}", body(n))


def canary(fields):
    return on_job("canary", lambda n: {"changes": {"timeout": "9s"}} | fields(n))


def template(node, variables=()):
    body = "".join(f"{{{{ {name} }}}}" for name in variables)
    target = {"url": node.server.url, "method": "POST", "body": body}
    return {
        "category": "reporting",
        "name": node.name(),
        "version": "1.0.0",
        "title": "A",
        "variables": {name: {"type": "string"} for name in variables},
        "job": {"schedule": "@yearly", "webhook": target},
    }


def history(runs):
    return post(
        "history/import", lambda n: {"label": "a", "namespace": "greedy", "executions": runs(n)}
    )


def run(fields):
    """Return a case that runs a workflow."""

    def case(node, n):
        path = f"workflows/{node.ok('workflows', node.named(**fields(n)))['id']}"
        path += f"/runs/{node.ok(f'{path}/trigger')['id']}"

        def ended():
            state = node.ok(path, method="GET")
            return state["status"] in ("success", "failed") and state

        state = wait_for(ended, what="the run ends")
        return "" if state["status"] == "success" else json.dumps(state["node_states"])

    return case


def repeated(prepare, path, body, extra=0):
    """Return a case that sends `n + extra` requests about what `prepare` returns."""

    def case(node, n):
        subject = prepare(node)
        for _ in range(n - 1 + extra):
            node.ok(path.format(subject), body(subject))
        return node.send(path.format(subject), body(subject))

    return case


def transform(output, **fields):
    return {"nodes": {"a": {"type": "transform", "config": {"output": output}}}, **fields}


def comment(node, job_id, text, **options):
    return node.send("comments", {"about": f"job/{job_id}", "text": text}, **options)


def discussion(texts):
    """Return a case in which people take turns to comment, to stay below the rate limit."""

    def case(node, n):
        job_id = node.new_job()
        for number, text in enumerate(texts(n)):
            if number % limits.COMMENT_RATE.maximum == 0:
                person = node.add_key(node.name(), "greedy")
            response = comment(node, job_id, text, by=person)
        return response

    return case


def event_size(node, n):
    size = len(json.dumps(EVENT, separators=(",", ":")))
    return node.send("events", EVENT | {"data": "x" * (n - size)}, media="cloudevents+json")


def event_hops(node, n):
    subscription = node.named(event_types=["never"], url=node.server.url)
    node.ok("subscriptions", subscription)
    return node.send("events", EVENT | {"chronoshops": n - 1}, media="cloudevents+json")


def archive(count):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as files:
        files.writestr("backup.yaml", CRON_JOB)
        for name in names(count - 1, "{}.txt"):
            files.writestr(name, "")
    return data.getvalue()


def aliases(count):
    thousands, rest = divmod(count, 1_000)
    copies = ["*thousand"] * thousands + ["*one"] * rest
    return f"{CRON_JOB}status: [&one 1, &thousand {[1] * 999}, {', '.join(copies)}]"


def failed_runs(size):
    count = size // (ROW_BYTES + 1_000) + 1
    errors = parts(size - count * ROW_BYTES, 1_000)
    errors += [""] * (count - len(errors))
    return [
        PAST_RUN | {"job_name": f"a{number}", "status": "failed", "error": error}
        for number, error in enumerate(errors)
    ]


def backfill_fires(node, n):
    period = {"from": after_start(), "until": after_start(minutes=n), "which": "all"}
    job_id = node.new_job(schedule="* * * * *")
    response = node.send(f"jobs/{job_id}/backfill", period)
    node.send(f"jobs/{job_id}", method="DELETE")
    return response


def bulk_jobs(node, n):
    jobs = [node.job() for _ in range(n)]
    node.ok("jobs/batch", {"jobs": jobs})
    return node.send("bulk", {"do": "delete", "jobs": [f"greedy/{job['name']}" for job in jobs]})


def key_overlap(node, n):
    key = node.add_key(node.name(), "greedy")
    return node.send(f"keys/{key}/-/rotate?overlap={duration(n)}", by="root")


def password(node, n):
    user = node.ok("users", {"name": node.name()}, by="root")["name"]
    text = ("correct horse " * n)[: n - 1] + "!"
    return node.send(f"users/{user}/-/password", {"password": text}, by="root", method="PUT")


def captured_body(node, n):
    address = node.ok("bins", node.named())["capture_path"]
    return node.send(address, b"x" * n, by="anonymous")


def plugin_module(node, n):
    """Pad a module with a custom section, whose length takes four bytes."""
    module = constant_plugin("{}")
    size = n - len(module) - 5
    length = bytes(size >> shift & 127 | 128 * (shift < 21) for shift in (0, 7, 14, 21))
    return node.send(
        "plugins/-/modules", module + b"\0" + length + bytes(size), "root", media="wasm"
    )


def template_value(node, n):
    document = template(node, ["text"])
    node.ok(TEMPLATES, document)
    path = f"templates/reporting/{document['name']}/preview"
    return node.send(path, node.named(values={"text": "x" * n}))


def dependencies(node, n):
    jobs = [node.job() for _ in range(n)]
    node.ok("jobs/batch", {"jobs": jobs})
    return node.send("jobs", node.job(dependencies=[job["name"] for job in jobs]))


def semaphores(node, n):
    created = [node.ok("semaphores", node.named())["name"] for _ in range(n)]
    return node.send("jobs", node.job(semaphores=created))


def signing_keys(node, n):
    created = [node.ok("secrets", node.named(value="hunter2-hunter2"))["name"] for _ in range(n)]
    keys = [f"${{secret:{name}}}" for name in created]
    return node.send("jobs", node.job(webhook={"url": node.server.url, "signing_keys": keys}))


def edges(count):
    steps = names(500)
    links = [f"{first} -> {second}" for first in steps[:250] for second in steps[250:]]
    return {"nodes": dict.fromkeys(steps, NOTHING), "edges": links[:count]}


def condition(depth):
    return {"not": condition(depth - 1)} if depth > 1 else {"field": "name", "operator": "exists"}


def calendar_file(size):
    return "BEGIN:VCALENDAR\nX-PADDING:{}\nEND:VCALENDAR\n".format("x" * (size - 41))


def certificate(node, n):
    text = Authority(node.node.data_dir.parent, node.name()).file.read_text().ljust(n, "\n")
    return node.send("connections", node.named(url="https://127.0.0.1:9", ca=text))


def calendars(node, n):
    for _ in range(n - len(node.ok("calendars", method="GET")["calendars"])):
        response = node.send("calendars", {"name": node.name(), "weekend": ["SUN"]}, by="root")
    return response


def log_entry(node, n):
    """The entry's own fields take a few kilobytes, so this is only near the boundary."""
    size = n if n > limits.LOG_ENTRY.maximum else n - (256 << 10)
    targets = ({"url": node.server.url, "method": "POST", "body": x} for x in parts(size, 65_000))
    return node.send("jobs/batch", {"jobs": [node.job(webhook=target) for target in targets]})


def input_values(node, n):
    job_id = node.new_job(inputs={"a": ""})
    return node.send(f"jobs/{job_id}/trigger", {"inputs": {"a": "x" * (n - len('{"a":""}'))}})


def target_override(node, n):
    override = {"target": node.server.url.removeprefix("http://"), "for": duration(n)}
    return node.send("targets/-/close", override, by="root")


def question(node, n):
    """The assistant replies to a question that is too long with a message instead of a query."""
    reply = node.ok("assistant/query", {"input": "which jobs failed" + "today?".rjust(n - 17)})
    return "" if reply["sql"] else reply["message"]


def webhook_body(node, n):
    hook = node.named(job=node.new_job(), webhook="github", secret="hunter2-hunter2")
    node.ok("triggers", hook)
    return node.send(f"/hooks/greedy/{hook['name']}", padded({}, n), by="anonymous")


def sql_result(node, n):
    """Arrow adds a few bytes to each row, so this is only near the boundary."""
    rows = n // 65_536 + (0 if n > limits.SQL_RESULT.maximum else -1)
    query = {"sql": f"SELECT repeat('x', 65536) FROM range({rows})", "limit": 10_000}
    return node.send("sql", query, accept="application/vnd.apache.arrow.stream")


CASES = {
    # Calendars come first, because each response looks through all jobs.
    "CALENDAR_DATES": global_resource(
        "calendars", lambda n: {"dates": [str(date.fromordinal(740_000 + k)) for k in range(n)]}
    ),
    "CALENDAR_FILE": global_resource("calendars", lambda n: {"ics": calendar_file(n)}),
    "CALENDARS": calendars,  # leaves no room for another calendar
    "ANONYMOUS_BODY": post("auth/login", lambda n: padded(LOGIN, n), by="anonymous"),
    "REQUEST_BODY": lambda node, n: node.send(
        "pauses", padded({"scope": f"job:{node.new_job()}"}, n)
    ),
    "WEBHOOK_BODY": webhook_body,
    "BULK_BODY": lambda node, n: node.send("jobs", padded(node.job(), n)),
    "YAML_BODY": lambda node, n: node.send("jobs", padded(node.job(), n), media="yaml"),
    "JSON_VALUES": post("jobs/batch", lambda n: '{"jobs":[' + '"a",' * (n - 2) + "0]}"),
    "LIST_ROWS": lambda node, n: node.get(f"jobs?limit={n}"),
    "BATCH_JOBS": lambda node, n: node.send("jobs/batch", {"jobs": [node.job() for _ in range(n)]}),
    "APPLIED_JOBS": lambda node, n: node.send(
        "apply", {"documents": [node.job(kind="job") for _ in range(n)]}
    ),
    "APPLIED_DOCUMENTS": lambda node, n: node.send(
        "apply?dry_run=true",
        {"documents": [node.named(kind="semaphore", namespace=f"t{k % 2}") for k in range(n)]},
        by="root",
    ),
    "BULK_JOBS": bulk_jobs,
    "EVENTS": post("events", lambda n: [EVENT] * n, media="cloudevents-batch+json"),
    "EVENT_SIZE": event_size,
    "EVENT_DEPTH": post("events", lambda n: EVENT | {"data": nested(n - 1)}),
    "EVENT_ATTRIBUTE": post("events", lambda n: EVENT | {"subject": "x" * n}),
    "EVENT_HOPS": event_hops,
    "IMPORT_SIZE": post(CRONTAB, lambda n: (CRON_LINE + "#").ljust(n - 1) + "\n"),
    "IMPORT_FILES": post(KUBERNETES, archive),
    "IMPORT_DEPTH": post(KUBERNETES, lambda n: f"{CRON_JOB}status: {nested(n - 1)}"),
    "IMPORT_JOBS": post(CRONTAB, lambda n: "".join(names(n, CRON_LINE))),
    "IMPORT_LINES": post(CRONTAB, lambda n: CRON_LINE + "\n" * (n - 1)),
    "IMPORT_RUNS": history(lambda n: [PAST_RUN | {"job_name": name} for name in names(n)]),
    "IMPORT_RUNS_SIZE": history(failed_runs),
    "YAML_ALIASES": post(KUBERNETES, aliases),
    "SQL_LENGTH": post("sql", lambda n: {"sql": "SELECT 1 --".ljust(n, "x")}),
    "SQL_ROWS": post("sql", lambda n: {"sql": f"SELECT * FROM range({n})", "limit": n}),
    "SQL_RESULT": sql_result,
    "REPORT_RANGE": lambda node, n: node.get(
        f"timeline?since={after_start()}&until={after_start(microseconds=n)}"
    ),
    "BACKFILL_FIRES": backfill_fires,
    "REDRIVE_RUNS": post("redrives", lambda n: {"executions": names(n, "exec_{}")}),
    "PAUSE_DURATION": lambda node, n: node.send(
        "pauses", {"scope": f"job:{node.new_job()}", "for": duration(n)}
    ),
    "TARGET_OVERRIDE": target_override,
    "NOTE": lambda node, n: node.send(
        "pauses", {"scope": f"job:{node.new_job()}", "note": "x" * n}
    ),
    "CANARY_RUNS": canary(lambda n: {"after_runs": n}),
    "CANARY_STEPS": canary(lambda n: {"steps": [*range(1, n + 1)]}),
    "COMMENT": lambda node, n: comment(node, node.new_job(), "x" * n),
    "COMMENT_RATE": repeated(
        lambda node: node.new_job(), "comments", lambda job: {"about": f"job/{job}", "text": "x"}
    ),
    "AUDIT_REASON": post("audit/resolve", lambda n: {"reason": "x" * n}, by="root"),
    "REDACTED_TEXT": post(
        "audit/redact", lambda n: {"text": "x" * n, "namespaces": ["*"]}, by="root"
    ),
    "KEY_OVERLAP": key_overlap,
    "JOIN_TOKEN": post(
        "cluster/tokens", lambda n: {"role": "worker", "ttl": duration(n)}, by="root"
    ),
    "WORKER_SLOTS": post(
        "workers/large",
        lambda n: {"session": "s", "labels": {"host": "a"}, "places": n},
        method="PUT",
    ),
    "PASSWORD": password,
    "SEARCH_TEXT": lambda node, n: node.get(f"search?q={'x' * n}"),
    "ASSISTANT_QUESTION": question,
    "ASSISTANT_SENTENCE": post(
        "assistant/parse",
        lambda n: {"input": "every day at 3am call http://127.0.0.1:9/".ljust(n, "x")},
    ),
    "CAPTURED_BODY": captured_body,
    "PLUGIN_MODULE": plugin_module,
    "TEMPLATE_TEXT": lambda node, n: node.send(TEMPLATES, padded(template(node), n)),
    "EXPRESSION_LENGTH": trigger(lambda n: {"filter": f"event.id == '{'x' * (n - 14)}'"}),
    "SCHEDULE_LENGTH": job(lambda n: {"schedule": "0 3 * *" + "*".rjust(n - 7)}),
    "SCHEDULES": job(lambda n: {"schedule": ";".join(names(n, "{} 3 1 1 *"))}),
    "START_WINDOW": job(lambda n: {"window": duration(n)}),
    "CATCH_UP_WINDOW": job(lambda n: {"catch_up_window": duration(n)}),
    "ATTEMPTS": job(lambda n: {"retry_policy": {"max_attempts": n}}),
    "CALL_TIMEOUT": job(lambda n: {"timeout": duration(n)}),
    "LONG_WAIT": workflow(
        lambda n: {"nodes": {"a": {"type": "delay", "config": {"duration": duration(n)}}}}
    ),
    "GRACE_PERIOD": command(lambda n: {"grace_period": duration(n)}),
    "SEMAPHORES": semaphores,
    "DEPENDENCIES": dependencies,
    "DEPENDENCY_TIMEOUT": lambda node, n: node.send(
        "jobs",
        node.job(
            dependencies={
                "depends_on": [node.ok("jobs", node.job())["name"]],
                "timeout": duration(n),
            }
        ),
    ),
    "INPUTS": job(lambda n: {"inputs": pairs(n)}),
    "INPUT_VALUES": input_values,
    "PAYLOAD": webhook(lambda n: {"body": "x" * n}),
    "PAIRS": job(lambda n: {"tags": pairs(n)}),
    "PAIRS_SIZE": webhook(lambda n: {"headers": {"a": "x" * (n - 1)}}),
    "MESSAGE_HEADERS": message(lambda n: {"headers": pairs(n)}),
    "MESSAGE_HEADERS_SIZE": message(lambda n: {"headers": {"a": "x" * (n - 1)}}),
    "COMMAND_OUTPUT": command(lambda n: {"output": n}),
    "SIGNING_KEYS": signing_keys,
    "CLOUDEVENT_ATTRIBUTES": webhook(lambda n: {"cloudevent": pairs(n - 1) | {"type": "a"}}),
    "LIST_ITEMS": command(lambda n: {"env": pairs(n)}),
    "WORKFLOW_STEPS": workflow(lambda n: {"nodes": dict.fromkeys(names(n), NOTHING)}),
    "WORKFLOW_EDGES": workflow(edges),
    "WORKFLOW_SOURCE": workflow(lambda n: {"source": "#" * n}),
    "PARALLEL_ITEMS": workflow(
        lambda n: {"nodes": {"a": NOTHING | {"each": "[1]", "parallel": n}}}
    ),
    "SECRET": resource("secrets", lambda n: {"value": "x" * n}),
    "CERTIFICATE": certificate,
    "GRPC_DESCRIPTORS": resource(
        "connections",
        lambda n: {"url": "grpc://127.0.0.1:9", "descriptors": "A" * (-(-n // 4) * 4)},
    ),
    "CHANNEL_ADDRESS": resource(
        "channels", lambda n: {"address": "http://127.0.0.1:9/".ljust(n, "x")}
    ),
    "EGRESS_RULES": global_resource("namespaces", lambda n: {"denied_hosts": names(n, "a{}.test")}),
    "POLICY_RULES": policy(lambda n: [{"id": name, "message": "No."} for name in names(n)]),
    "POLICY_DEPTH": policy(lambda n: [{"condition": condition(n)}]),
    "TRIGGER_BATCH": trigger(lambda n: {"batch": n, "within": "1m"}),
    "TRIGGER_STEPS": trigger(lambda n: {"sequence": ["true"] * n, "within": "1m"}),
    "TRIGGER_WAIT": trigger(lambda n: {"debounce": duration(n)}),
    "BASELINE_DOCUMENTS": global_resource(
        "baselines",
        lambda n: {"documents": [{"kind": "semaphore", "name": name} for name in names(n)]},
    ),
    "BIN_CAPTURES": resource("bins", lambda n: {"keep": n}),
    "BIN_RESPONSE": resource("bins", lambda n: {"answers": [{"body": "x" * n}]}),
    "PLUGIN_MEMORY": plugin(lambda n: {"memory": n}),
    "PLUGIN_TIMEOUT": plugin(lambda n: {"timeout": duration(n)}),
    "PLUGIN_SETTINGS": plugin(lambda n: {"settings": {"a": "x" * (n - len('{"a": ""}'))}}),
    "EXPERIMENT_DURATION": resource(
        "experiments", lambda n: {"fault": "fails", "jobs": ["none"], "duration": duration(n)}
    ),
    "AUTOSCALED_WORKERS": resource("scalers", lambda n: {"max_workers": n}),
    "TEMPLATE_VARIABLES": lambda node, n: node.send(TEMPLATES, template(node, names(n))),
    "TEMPLATE_VALUE": template_value,
    "COMMENTS": discussion(lambda n: "x" * n),
    "COMMENTS_LENGTH": discussion(lambda n: parts(n, limits.COMMENT.maximum)),
    "EXPRESSION_ITERATIONS": run(
        lambda n: transform("${{ inputs.a.all(x, true) }}", inputs={"a": [0] * n})
    ),
    "EXPRESSION_RESULT": run(
        lambda n: {
            "inputs": {"a": "x" * (n // 2 - 2), "b": "x" * (n % 2)},
            "nodes": {"a": NOTHING | {"each": "[inputs.a + inputs.a + inputs.b]"}},
        }
    ),
    "QUEUED_RUNS": repeated(
        lambda node: node.new_job(
            concurrency="queue",
            webhook=None,
            dispatch={"type": "workflow", "workflow": {"nodes": {"a": {"type": "approval"}}}},
        ),
        "jobs/{}/trigger",
        lambda _: None,
        extra=1,
    ),
    "VALUE_DEPTH": job(lambda n: {"inputs": {"a": nested(n)}}),
    "LOG_ENTRY": log_entry,
}

LATER_ERRORS = {
    "ANONYMOUS_BODY": "UNAUTHENTICATED",
    "WEBHOOK_BODY": "UNAUTHENTICATED",
    "JSON_VALUES": "VALIDATION_ERROR",
    "AUDIT_REASON": "CONFLICT",
    "REDRIVE_RUNS": "NOT_FOUND",
}
"""Cases whose largest input passes the limit, and is then refused for what it contains."""

OUTPUT_FILE_TEST = (
    "engine/dispatch/commands/test_output_file.py",
    "test_values_beyond_the_limits_are_lost",
)
OTHER_TESTS = {
    "REPAIR_WORK": ("features/work/test_repairs.py", "test_too_much_work_is_refused"),
    "REPAIR_HISTORY": ("features/work/test_repairs.py", "test_too_much_work_is_refused"),
    "REDACTED_RUNS": ("features/audit/test_redaction_api.py", "test_too_many_runs_are_refused"),
    "PIPELINE_SOURCE": (
        "features/pipelines/test_compiler.py",
        "test_a_file_beyond_the_limit_is_refused",
    ),
    **dict.fromkeys(
        ("CODE_FILES", "CODE_SIZE"),
        ("property/test_code_archives.py", "test_an_archive_beyond_a_limit_is_refused"),
    ),
    **dict.fromkeys(
        ("RUN_FILES", "RUN_FILES_SIZE"),
        (
            "engine/dispatch/commands/test_result_files.py",
            "test_files_beyond_the_limits_are_withheld",
        ),
    ),
    **dict.fromkeys(
        ("WORKING_FOLDER_FILES", "WORKING_FOLDER_SIZE"),
        (
            "engine/dispatch/commands/test_working_folder.py",
            "test_a_folder_beyond_a_limit_fails_and_stays",
        ),
    ),
    **dict.fromkeys(
        ("WATCHED_TABLES", "WATCHED_COLUMNS", "TABLE_PROFILES"),
        ("features/files/test_tables_cluster.py", "test_tables_beyond_the_limits_say_so"),
    ),
    **dict.fromkeys(
        ("SQL_FILE_CALLS", "SQL_FILE_RUNS"),
        (
            "features/files/test_run_file.py",
            "test_a_query_that_would_miss_runs_or_exceed_the_limits_is_refused",
        ),
    ),
    "CONTENT_PIECE": ("features/files/test_api.py", "test_a_piece_that_is_too_large_is_refused"),
    "OUTPUT_FILE": OUTPUT_FILE_TEST,
    "REPORTED_VALUES": OUTPUT_FILE_TEST,
    "CSV_COLUMNS": ("limits/test_without_node.py", "test_the_columns_of_a_csv_file"),
    "BACKFILL_RANGES": ("features/backfills/test_api.py", "test_the_separate_ranges_are_limited"),
    "CALENDAR_CLOSURES": (
        "features/calendars/test_closures.py",
        "test_too_many_closures_are_rejected",
    ),
    "EXPRESSION_MEMORY": (
        "app/node/test_expression_sandbox.py",
        "test_only_an_identical_overrun_is_not_evaluated_again",
    ),
    "EXPRESSION_TIME": (
        "app/node/test_expression_sandbox.py",
        "test_an_expression_that_exceeds_its_time_fails",
    ),
    "EXPRESSIONS_TIME": (
        "app/node/test_expression_sandbox.py",
        "test_the_time_of_all_evaluations_is_limited_for_each_piece_of_work",
    ),
    "EXPRESSION_RESULTS": (
        "engine/model/test_expression.py",
        "test_the_values_of_a_step_are_limited_together",
    ),
    "RESPONSE": (
        "features/plugins/test_whole_messages_cluster.py",
        "test_a_condition_reads_the_whole_http_response",
    ),
    "REDIRECTS": (
        "integration/test_http_targets.py",
        "test_redirect_loops_and_unsupported_schemes_fail",
    ),
    "RUN_OUTPUTS": (
        "engine/state/test_workflow_steps.py",
        "test_an_output_beyond_the_limit_of_a_run_is_dropped",
    ),
    "FAN_OUT_ITEMS": (
        "engine/scheduler/test_workflows.py",
        "test_a_step_that_cannot_start_fails_with_the_reason",
    ),
    "NESTED_WORKFLOWS": (
        "engine/state/test_workflows.py",
        "test_recursive_workflow_fails_at_the_depth_limit",
    ),
    "JOB_CHAIN": ("limits/test_without_node.py", "test_a_chain_of_jobs"),
    "PLUGIN_MESSAGE": (
        "features/plugins/test_sandbox.py",
        "test_large_inputs_are_passed_intact_up_to_the_size_limit",
    ),
    "VAULT_VALUE": ("limits/test_without_node.py", "test_a_value_from_a_secret_store"),
    "FORECAST_JOBS": (
        "features/notifications/test_forecasts.py",
        "test_a_rule_with_too_many_jobs_opens_an_incident",
    ),
    "WATCHED_FILES": ("features/triggers/test_new_files.py", "test_too_many_files_raise_an_alarm"),
    **dict.fromkeys(
        ("ATTACHMENTS", "ATTACHMENTS_SIZE"),
        (
            "features/notifications/test_attachments_cluster.py",
            "test_files_that_cannot_be_attached_are_named",
        ),
    ),
    **dict.fromkeys(
        ("REPORT_IMAGES", "REPORT_FILE_TEXT"),
        (
            "features/reports/test_pinned_files_cluster.py",
            "test_each_block_has_its_file_or_says_why_not",
        ),
    ),
    "REPOSITORY_FILES": (
        "features/gitops/test_sync_integration.py",
        "test_a_repository_over_a_limit_is_not_read",
    ),
    "REPOSITORY_SIZE": (
        "features/gitops/test_sync_integration.py",
        "test_a_repository_over_a_limit_is_not_read",
    ),
    "EVENT_STREAMS": (
        "features/overview/test_events_api.py",
        "test_the_number_of_streams_is_limited",
    ),
    "CALLER_EVENT_STREAMS": (
        "features/overview/test_events_api.py",
        "test_the_number_of_streams_is_limited_per_caller",
    ),
    "EDITORS": ("features/collaboration/test_rooms.py", "test_the_number_of_editors_is_limited"),
    "CIRCUITS": ("engine/state/test_limits.py", "test_a_limit_blocks_new_records_but_not_updates"),
    "TRAININGS": ("engine/state/test_limits.py", "test_a_limit_blocks_new_records_but_not_updates"),
    "ANOMALY_FEEDBACK": (
        "engine/state/test_limits.py",
        "test_anomalies_and_their_feedback_are_limited",
    ),
    "STEP_OUTPUT": (
        "engine/scheduler/test_step_outputs.py",
        "test_only_a_step_that_refers_to_an_oversized_output_fails",
    ),
}
"""The tests of rows that need an outside server, or that are too costly at their real size."""
