-- Read-only statements, one on each line, in the order of the chapters of DuckDB's SQL manual.

-- Statements
SELECT id, status FROM executions ORDER BY id
DESCRIBE executions
DESCRIBE SELECT job_name, count(*) FROM executions GROUP BY ALL
SELECT column_name FROM (DESCRIBE jobs)
SHOW executions
SHOW TABLES
SHOW ALL TABLES
SHOW DATABASES
SUMMARIZE executions
SUMMARIZE SELECT duration_ms FROM attempts
SELECT column_name, max FROM (SUMMARIZE jobs)
PIVOT executions ON status USING count(*) GROUP BY job_name ORDER BY job_name
PIVOT executions ON status IN ('success', 'failed') USING sum(duration_ms) GROUP BY job_name ORDER BY 1
FROM (SELECT job_name, status FROM executions) PIVOT (count(*) FOR status IN ('success')) ORDER BY 1
WITH p AS (PIVOT executions ON trigger USING max(attempts) GROUP BY status) FROM p ORDER BY 1
UNPIVOT (SELECT id, attempts, status_code FROM executions) ON attempts, status_code ORDER BY ALL
FROM (SELECT id, name, namespace FROM jobs) UNPIVOT (value FOR field IN (name, namespace)) ORDER BY ALL
EXPLAIN SELECT sum(range) FROM range(10)
EXPLAIN (FORMAT json) SELECT 42
CALL pragma_table_info('jobs')
CALL range(3)
VALUES (1, 'a'), (2, 'b')
TABLE jobs

-- Query syntax
FROM executions SELECT DISTINCT status ORDER BY 1
SELECT DISTINCT ON (job_name) job_name, id FROM executions ORDER BY job_name, id
SELECT runs: count(*) FROM e: executions
SELECT count(*) FROM main.executions
SELECT count(*) FROM memory.main.executions
SELECT count(*) FROM "Executions"
SELECT * FROM executions e JOIN attempts a ON a.execution_id = e.id ORDER BY e.id, a.attempt
SELECT e.id, j.name FROM executions e FULL JOIN jobs j ON j.id = e.job_id ORDER BY ALL
SELECT id FROM executions e ANTI JOIN attempts a ON a.execution_id = e.id ORDER BY 1
SELECT count(*) FROM executions e ASOF JOIN attempts a ON e.started_at >= a.started_at
SELECT count(*) FROM jobs POSITIONAL JOIN executions
SELECT id, n FROM executions, LATERAL (SELECT attempts + 1 AS n) ORDER BY 1
SELECT * FROM unnest([5, 6]) WITH ORDINALITY
SELECT status, trigger, count(*) FROM executions GROUP BY CUBE (status, trigger) ORDER BY ALL
SELECT status, grouping(status) FROM executions GROUP BY GROUPING SETS ((status), ()) ORDER BY ALL
SELECT status FROM executions GROUP BY ALL HAVING count(*) > 1 ORDER BY 1
SELECT id FROM executions ORDER BY started_at DESC NULLS FIRST, id LIMIT 2 OFFSET 1
SELECT id FROM executions ORDER BY id LIMIT 50%
SELECT count(*) FROM executions USING SAMPLE 2 ROWS
SELECT unnest([{a: 1, b: [2]}], recursive := true)
WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t WHERE n < 4) FROM t
WITH RECURSIVE t(k, v) USING KEY (k) AS (SELECT 1, 1 UNION ALL SELECT k, v + 1 FROM t WHERE v < 3) FROM t
WITH "my runs" AS MATERIALIZED (FROM executions) SELECT count(*) FROM "my runs"
WITH query(text) AS (SELECT 'query(1)') FROM query
SELECT id, rank() OVER w FROM executions WINDOW w AS (ORDER BY id) ORDER BY 1
SELECT id FROM executions QUALIFY row_number() OVER (PARTITION BY status ORDER BY id) = 1 ORDER BY 1
SELECT count(*) FILTER (status = 'failed') FROM executions
SELECT id FROM executions UNION ALL BY NAME SELECT name, id FROM jobs ORDER BY ALL
SELECT job_id FROM executions INTERSECT SELECT id FROM jobs EXCEPT SELECT 'none' ORDER BY 1

-- Data types
SELECT [1, 2, 3]::INTEGER[3], '101'::BIT::VARCHAR, '\xAA'::BLOB, true
SELECT 'a'::ENUM('a', 'b'), union_value(n := 1), MAP {'k': 1}, {a: [1]}
SELECT DATE '2026-01-31' + INTERVAL 1 MONTH, TIME '12:30', INTERVAL 90 SECOND
SELECT 1.50::DECIMAL(5, 2), 2::HUGEINT, 1e3, '00000000-0000-0000-0000-000000000001'::UUID
SELECT completed_at AT TIME ZONE 'UTC' AT TIME ZONE 'America/New_York' FROM executions ORDER BY 1
SELECT typeof(tags), typeof(d) FROM executions LIMIT 1

-- Expressions
SELECT CASE WHEN attempts > 1 THEN 'retried' ELSE status END FROM executions ORDER BY 1
SELECT TRY_CAST(job_name AS INTEGER), TRY(ln(0)) FROM executions
SELECT 'é' COLLATE NOACCENT = 'e', 'a' COLLATE de < 'B' COLLATE de
SELECT count(*) FROM executions WHERE status IN ['success'] AND attempts BETWEEN 0 AND 9
SELECT * EXCLUDE (config) REPLACE (upper(name) AS name) RENAME (id AS job) FROM jobs ORDER BY 1
SELECT max(COLUMNS('_ms$')) FROM executions
SELECT * LIKE '%_at' FROM executions ORDER BY ALL
SELECT id FROM executions e WHERE attempts >= ALL (SELECT attempts FROM executions) ORDER BY 1

-- Functions
SELECT median(duration_ms), arg_max(job_name, id), histogram(status) FROM executions
SELECT percentile_cont(0.95) WITHIN GROUP (ORDER BY duration_ms) FROM executions
SELECT time_bucket(INTERVAL 5 MINUTE, completed_at), strftime(d, '%A') FROM executions ORDER BY ALL
SELECT [x * 2 FOR x IN [1, 2] IF x > 1], list_reduce([1, 2], lambda a, b: a + b)
SELECT job_name.upper().lpad(12, '.'), job_name GLOB ('n*') FROM executions ORDER BY 1
SELECT regexp_extract(url, '//([^/]+)', 1), format('{:,}', 12345) FROM executions ORDER BY 1
SELECT formatReadableSize(2048), bar(3, 0, 10, 10), md5('a')
SELECT lag(id) OVER (ORDER BY id), sum(attempts) OVER (ORDER BY id ROWS 1 PRECEDING) FROM executions ORDER BY id
SELECT tags->>'team', json_keys(tags) FROM executions ORDER BY id
SELECT key FROM jobs, json_each(config) ORDER BY 1
SELECT kind, offset_ms FROM steps ORDER BY ALL
SELECT current_setting('TimeZone'), current_database(), current_schema(), version()
FROM histogram(executions, attempts)
FROM histogram_values(executions, status)
SELECT count(*) FROM query_table('executions')
FROM query('SELECT 42')
FROM generate_series(DATE '2026-01-01', DATE '2026-01-03', INTERVAL 1 DAY)
FROM repeat('a', 2)
FROM summary((SELECT range FROM range(2)))
SELECT name FROM pg_timezone_names() WHERE name LIKE 'Europe/L%' ORDER BY 1

-- Metadata
SELECT table_name FROM information_schema.tables ORDER BY 1
SELECT table_name, column_name, data_type FROM information_schema.columns ORDER BY ALL
SELECT schema_name FROM information_schema.schemata ORDER BY 1
SELECT column_name FROM duckdb_columns() WHERE table_name = 'attempts' ORDER BY column_index
SELECT view_name FROM duckdb_views() WHERE NOT internal ORDER BY 1
SELECT DISTINCT function_name FROM duckdb_functions() WHERE function_name LIKE 'quantile%' ORDER BY 1
SELECT count(*) FROM duckdb_keywords()
SELECT value FROM duckdb_settings() WHERE name = 'default_order'
SELECT extension_name FROM duckdb_extensions() WHERE loaded ORDER BY 1
SELECT name FROM sqlite_master ORDER BY 1
SELECT relname FROM pg_catalog.pg_class WHERE relname = 'jobs'
PRAGMA table_info('executions')
PRAGMA show_tables
PRAGMA version
