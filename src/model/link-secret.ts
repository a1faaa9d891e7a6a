/**
 * The hidden option of `startNode` with which `dev` and `start --scale` let their own nodes link. It
 * counts only on a node that has `auth` and no `secret`.
 */
export const linkSecretOption = Symbol.for("latticework.linkSecret");

export interface WithLinkSecret {
  readonly [linkSecretOption]?: string | undefined;
}
