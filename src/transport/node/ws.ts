/**
 * Loads `ws`. The order of these imports matters, so the build leaves this file out of its bundles,
 * in which packages are imported first.
 */
import { restoreEnvironment } from "../../platform/node/ws-environment.ts";
import * as ws from "ws";

restoreEnvironment();

export const { WebSocket, WebSocketServer } = ws;

/**
 * Whether `ws` can mask and unmask long frames. It cannot if a bundler has emptied its addon, and the
 * application has loaded `ws` before this module did.
 */
export function canMask(): boolean {
  const { Sender } = ws as unknown as { Sender: { frame(data: Buffer, options: object): unknown } };
  try {
    Sender.frame(Buffer.alloc(64), { mask: true, generateMask: (mask: Buffer) => mask.fill(1) });
    return true;
  } catch {
    return false;
  }
}
