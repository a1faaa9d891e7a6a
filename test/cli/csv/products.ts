/**
 * Rows with all that a spreadsheet likes to change. LibreOffice Calc 7.4 opened what `csvOf` makes of
 * them, and saved it as `libreoffice-en.csv` and, with German settings, as `libreoffice-de.csv`.
 */
const texts = [
  ...["1001", "007", "+49 30 1234", "12345678901234567890", "1e5", "1.2E+17", "2026-01-02", "-"],
  ...["=1+1", "@x", "a;=1", "a;'=1", "a\n\n-b", "'90s", "'tis", "'", " pad ", "\\N", 'q"q', "Zoë"],
  ...["true", "Wahr", "Mar 3", "Mai 3", "Dez 2020"],
];
const prices = [1.25, 1.234, 1234.567, -0.125, 12, 0.00001234];

export const products = texts.map((text, at) => ({
  key: text,
  name: texts.at(at - 1)!,
  price: prices[at % prices.length]!,
  isSold: at % 2 === 0,
  _tags: JSON.stringify([text]),
}));
