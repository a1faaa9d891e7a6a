-- The table from which SQLite 3.40 and PostgreSQL 15 wrote the files beside this one.
CREATE TABLE users (id bigint, first_name text, zip text, balance numeric, active boolean, tags text);
INSERT INTO users VALUES
  (9007199254740993, 'Zoë "Z", 5 €', '00501', 1234.5, true, '["a","b"]'),
  (2, ' two
lines', '', -1.234, false, NULL),
  (3, NULL, NULL, 7, NULL, '[]');
