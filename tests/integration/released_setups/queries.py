"""SQL queries that use a name which has since become a column of one of their tables."""

from tests.kit.setups import Setup

QUERIES = (
    "SELECT cause FROM executions JOIN run_contexts ON id = execution_id WHERE id = $run",
    "SELECT cause FROM runs JOIN run_contexts ON id = execution_id WHERE id = $run",
    "SELECT trigger AS cause FROM runs WHERE id = $run GROUP BY cause",
    "SELECT trigger AS cause FROM runs WHERE id = $run AND cause = 'manual'",
    "SELECT trigger FROM runs NATURAL JOIN (SELECT $run AS id, 'any' AS cause)",
)
JOINED = "SELECT cause, runs.job_name FROM runs JOIN run_contexts ON id = execution_id"


class UnqualifiedCause(Setup):
    since = "0.1.3"
    documents = """
    {name: unqualified-cause, schedule: "@yearly", webhook: {url: "TARGET/${{ inputs.day }}"}}
    """

    def use(self):
        run = self.run("unqualified-cause", inputs={"day": "monday"})
        for query in QUERIES:
            body = {"sql": query, "parameters": {"run": run["id"]}}
            assert self.call("POST", "sql?consistency=linearizable", body)["rows"] == [["manual"]]
        for query in (f"EXPLAIN {JOINED}", f"PIVOT ({JOINED}) ON cause USING count(*)"):
            assert self.call("POST", "sql", {"sql": query})["rows"]
