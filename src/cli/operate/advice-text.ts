import type { Remark } from "../../views/views.ts";
import { pasteable } from "../pasteable.ts";

/** The way out, with its command ready to be pasted. */
export function adviceText({ advice = "", command }: Remark): string {
  return command === undefined ? advice : `${advice}: ${pasteable(command)}`;
}
