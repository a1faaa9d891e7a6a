/** The rules of the hall, which the functions enforce and the pages show. */
export const seatNames = ["A", "B", "C", "D", "E"].flatMap((row) =>
  Array.from({ length: 8 }, (_, index) => `${row}${index + 1}`),
);
export const holdMinutes = 5;
export const holdsMax = 4;
