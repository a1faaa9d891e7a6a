/**
 * The guarantees of all functions. While the network is split, only the side with most of a key's
 * copies serves it. Otherwise two people could take one username, or a removed member could write.
 */
import { defineFunction } from "latticework";

export const define = defineFunction.with({ whenSplit: "refuse" });
