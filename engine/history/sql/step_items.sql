-- The index of each step's run in the list of its fan-out. A step that is repeated on its own has the ID of its first run
-- as its work key.
SELECT execution_id AS step_run, item FROM workflow_steps WHERE item IS NOT NULL AND execution_id <> ''
