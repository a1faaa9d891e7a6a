-- Writes postgres-links.* and postgres-times.csv: run psql -qAt -f links.sql in this folder.
-- PostgreSQL 15 wrote the files that are kept here.
SET timezone = 'Asia/Kathmandu';
CREATE TEMPORARY TABLE links (
  id bigint, title text, note text, visits integer, price numeric(30, 20), owner_id bigint,
  is_public boolean, is_banned boolean, created_at timestamp, expires_at timestamptz, due date,
  tags text[], editor_ids bigint[], seen_at timestamptz[], settings jsonb, raw json
);
INSERT INTO links VALUES
  (9007199254740993, E'Zoë "Z", 5 € 🍵\ntwo\tlines\r\n', 'C:\temp\new\', 7, 19.99, 9223372036854775807,
    true, false, '2026-03-04 10:15:00.123456', '2027-02-01 14:08:55.213714+00', '2026-12-29',
    ARRAY['a b', 'q"\', '', 'NULL', NULL], '{9007199254740993,2}', '{"1970-01-01 00:00:01+00",infinity}',
    '{"path": "a\\b", "list": [1.5, null]}', E'{\n\t"a": [\n{"id": 1}\n]\n}'),
  (2, '', '', 0, -0.125, 1, false, true, '0001-01-01 00:00:00', 'infinity', '-infinity',
    '{}', '{}', '{}', '{}', '"s"'),
  (3, 'C:\temp', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL),
  (4, E'a\nb', '007', -1, 1000, 0, true, NULL, '1969-12-31 23:59:59.9995', '1900-01-01 00:00:00+00', '0044-03-15 BC',
    '{1,2}', '{{1,2},{3,NULL}}', NULL, '{"at": "2026-01-01"}', '[]');
\copy links TO 'postgres-links.csv' (FORMAT csv, HEADER)
\copy (SELECT row_to_json(links) FROM links) TO 'postgres-links.copy.ndjson'
SELECT row_to_json(links) FROM links \g postgres-links.ndjson

-- Each time as CSV and JSON have it, with and without its zone, and the milliseconds that the server means by it.
CREATE TEMPORARY TABLE times (zone text, printed text, ms bigint);
DO $$
DECLARE zone text; wall timestamp; moment timestamptz;
BEGIN
  FOREACH zone IN ARRAY '{UTC,Europe/Berlin,America/St_Johns}'::text[] LOOP
    PERFORM set_config('timezone', zone, true);
    FOREACH wall IN ARRAY '{2026-07-01 12:00:00.000999, 2026-03-29 02:30, 2026-10-25 02:30, 2026-11-01 01:30,
      1880-01-01 00:00:00.5, 0099-12-31 23:59:59, 0005-02-29 12:00 BC, 12026-01-01 00:00}'::timestamp[] LOOP
      moment := wall;
      INSERT INTO times SELECT zone, printed, floor(extract(epoch FROM moment) * 1000)
        FROM unnest(ARRAY[wall::text, moment::text, to_json(moment) #>> '{}']) AS printed;
    END LOOP;
  END LOOP;
END $$;
\copy times TO 'postgres-times.csv' (FORMAT csv, HEADER)
