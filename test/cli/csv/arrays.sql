-- The table from which PostgreSQL 15 wrote postgres-arrays.csv, with \copy and (FORMAT csv, HEADER).
CREATE TABLE lists (id text, tags text[], scores numeric[], flags boolean[], times timestamptz[], items jsonb[]);
INSERT INTO lists VALUES
  ('a', ARRAY['tea', 'a b', 'x,y', 'q"\', '', 'NULL', NULL, '{z}', '007', 'Zoë'], '{1,-2.5,1.250}', '{t,f,NULL}',
    '{"1970-01-01 00:00:01+00"}', ARRAY['{"a": [1]}', '"s"']::jsonb[]),
  ('b', '{}', '{{1,2},{3,4}}', '[0:1]={t,t}', NULL, '{}');
