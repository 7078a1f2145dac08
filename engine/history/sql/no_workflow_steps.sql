-- A placeholder for the exported table until a workflow's step has ended.
CREATE OR REPLACE VIEW workflow_steps AS SELECT NULL::VARCHAR AS execution_id, NULL::INTEGER AS item WHERE false
