/** Runs `work` while holding the lock `file`; calls `waiting(pid)` once if another run holds it. */
export function withLock<T>(
  file: string,
  waiting: (pid: number) => void,
  work: () => Promise<T>,
): Promise<T>;
