/** Empty values that all layers share. */

export const noBytes = new Uint8Array(0);

export const noop = (): void => undefined;
