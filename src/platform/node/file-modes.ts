/**
 * The permissions of stored data. A folder that Latticework creates is private to its account. What lies
 * inside is closed only to others, so that a group can share a folder that was created beforehand.
 */
export const fileModes = { root: 0o700, folder: 0o770, file: 0o660 } as const;
