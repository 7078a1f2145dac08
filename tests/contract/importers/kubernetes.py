"""Sample output of `kubectl get cronjobs -A -o yaml`."""

from __future__ import annotations

SAMPLE = "kubernetes.yaml"
OUTCOMES = {"shop/cleanup": "equal", "billing/cleanup": "equal", "billing/bad": "refused"}
OPTIONS = {"connection": "cluster"}
CONNECTIONS = ({"name": "cluster", "url": "https://127.0.0.1:1", "password": "token"},)

_CRONJOB = """
- apiVersion: batch/v1
  kind: CronJob
  metadata: {{name: job-{number}, namespace: shop}}
  spec:
    schedule: "{minute} */2 * * *"
    jobTemplate:
      spec:
        template:
          spec:
            restartPolicy: OnFailure
            containers:
            - {{name: main, image: busybox, env: [{{name: PGPASSWORD, value: hunter{kind}}}]}}
"""


def many(count: int) -> str:
    """Return an export of `count` CronJobs that share three secrets."""
    items = (
        _CRONJOB.format(number=number, minute=number % 60, kind=number % 3)
        for number in range(count)
    )
    return f"apiVersion: v1\nkind: List\nitems:{''.join(items)}"
