-- Derived tables, which let a query avoid reading years of rows. A key can have several rows until they are
-- merged.

-- The last log entry in each derived table. Insert-only: the largest idx is current.
CREATE TABLE derived (
    name VARCHAR,
    idx BIGINT
);

-- Sums of the scheduled runs of a job, by hour of its week.
CREATE TABLE week_profiles (
    job_id VARCHAR,
    hour INTEGER,
    runs BIGINT,
    failed BIGINT,
    timed BIGINT,
    duration_mean DOUBLE,
    duration_m2 DOUBLE,
    duration_min DOUBLE,
    duration_max DOUBLE,
    started BIGINT,
    lateness_mean DOUBLE,
    lateness_m2 DOUBLE,
    lateness_max DOUBLE
);

-- The location of each run's row, keyed by a number derived from its ID, which is much faster to scan.
CREATE TABLE places (
    id_hash UBIGINT,
    raft_index BIGINT,
    raft_pos INTEGER
);

-- Started runs, by quarter hour since 1970 (UTC).
CREATE TABLE load_quarters (
    quarter BIGINT,
    runs BIGINT,
    failed BIGINT,
    skipped BIGINT
);

-- Histograms of duration and lateness, by hour since 1970 (UTC). The bucket of x milliseconds is floor(4 *
-- log2(x)).
CREATE TABLE load_hours (
    hour BIGINT,
    bucket INTEGER,
    durations BIGINT,
    latenesses BIGINT
);
