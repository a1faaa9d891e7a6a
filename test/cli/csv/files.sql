-- Writes postgres-files.*: run psql -qAt -f files.sql in this folder.
-- PostgreSQL 15 wrote the files that are kept here.
CREATE TEMPORARY TABLE files (
  id integer, body bytea, preview bytea, parts bytea[], settings text, extra text, tags text, notes text[]
);
INSERT INTO files VALUES
  (1, '\x89504e4700ff', '\x5c22', ARRAY['\x01', '', NULL]::bytea[],
    '{"path": "a\\b"}', E'[\n{"a": null}]', '["a", 1]', ARRAY['{"a": 1}', '[2]', NULL]),
  (2, '', '', '{}', '{}', ' {} ', '[]', '{}'),
  (3, '\x00', NULL, NULL, NULL, NULL, NULL, NULL);
\copy files TO 'postgres-files.csv' (FORMAT csv, HEADER)
\copy (SELECT row_to_json(files) FROM files) TO 'postgres-files.copy.ndjson'
SELECT row_to_json(files) FROM files \g postgres-files.ndjson
