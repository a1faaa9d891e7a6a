/**
 * The parts of Next.js that `examples/tickets` uses, so that it is checked without installing
 * Next.js. `test/package/next` builds it with the real types.
 */
declare module "next/headers" {
  export function headers(): Promise<Headers>;
}

declare module "next/server" {
  export function connection(): Promise<void>;
}

declare module "next/navigation" {
  export function notFound(): never;
  export function redirect(url: string): never;
  export function useRouter(): { refresh(): void };
}

declare module "next/link" {
  import type { ComponentProps, ReactNode } from "react";
  export default function Link(props: ComponentProps<"a"> & { href: string }): ReactNode;
}

declare module "*.css" {}
