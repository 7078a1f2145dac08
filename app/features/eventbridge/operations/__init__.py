"""An Amazon EventBridge Scheduler compatible API. AWS clients only need a new endpoint.

A schedule is a job that uses the `aws` protocol, and its group is the job's namespace. Namespaces
are used instead of tags because names are unique within them, and permissions, quotas and listings
are scoped to them. AWS's service model defines each operation's request and response.
"""

from engine.core.registry import import_all

import_all(__name__, __path__)
