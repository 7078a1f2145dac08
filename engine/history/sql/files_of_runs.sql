-- The files of the last attempts of the runs $ids whose names end with $suffix, each as a `StoredFile`.
SELECT execution_id, f.namespace, attempt, {
    'name': name, 'size_bytes': size_bytes, 'digest': coalesce(digest, ''), 'problem': coalesce(problem, ''),
    'table': if(row_count IS NULL, NULL, {'rows': row_count, 'columns': "columns"::JSON, 'layout': csv_layout::JSON}),
    'table_problem': coalesce(table_problem, '')
}::JSON
FROM run_files AS f JOIN executions ON id = execution_id AND attempt = attempts
WHERE execution_id IN (SELECT unnest($ids::VARCHAR[])) AND ends_with(name, $suffix::VARCHAR)
