"""Circuit breakers, retry budgets and rate limits that protect targets and other jobs.

Guards count attempts in the dispatch thread of the leader, the only node that sends. A leader task
records the state that must survive a leader change in the Raft log. A healthy target has no guard,
so its attempts have no overhead.
"""
