-- Those of $marks that identify events that a trigger accepted, with the run of each.
SELECT mark, execution_id FROM events WHERE mark IN (SELECT unnest($marks))
