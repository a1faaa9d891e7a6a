/** The process exit codes of `latticework` commands. */
export const exitCodes = {
  ok: 0,
  failed: 1,
  usage: 2,
  unreachable: 3,
  denied: 4,
  unhealthy: 5,
} as const;

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];
