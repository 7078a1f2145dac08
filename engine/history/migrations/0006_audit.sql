-- Additional audit fields, and the data for audit proofs. Existing records enter the Merkle tree with these
-- defaults.

ALTER TABLE audit ADD COLUMN namespace VARCHAR DEFAULT '';
ALTER TABLE audit ADD COLUMN ip_address VARCHAR DEFAULT '';
ALTER TABLE audit ADD COLUMN times INTEGER DEFAULT 1;
ALTER TABLE audit ADD COLUMN changes JSON DEFAULT '[]';
ALTER TABLE audit ADD COLUMN person VARCHAR DEFAULT '';
ALTER TABLE audit ADD COLUMN who_salt VARCHAR DEFAULT '';
ALTER TABLE audit ADD COLUMN what_salt VARCHAR DEFAULT '';
ALTER TABLE audit ADD COLUMN logged_at TIMESTAMP;

-- The hash of each full block of records when it was written, and where the block ends. Each node computes
-- its own.
CREATE TABLE audit_blocks (
    number BIGINT,
    raft_index BIGINT,
    raft_pos INTEGER,
    root BLOB,
    hashes BLOB
);

-- Exported audit files lack the new columns, so they are exported again.
INSERT INTO derived VALUES ('renew audit', 0);
