/** The routes of Better Auth. In production, they limit how often an address may try a password. */
import { getAuth } from "@/lib/better-auth";

export const GET = (request: Request) => getAuth().handler(request);
export const POST = (request: Request) => getAuth().handler(request);
