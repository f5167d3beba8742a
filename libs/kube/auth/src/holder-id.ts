// A machine's id in the holder records (ADR 23). Anyone may read the id, and only the machine can speak for it.
import { hash } from "node:crypto";

/** The name is part of it, so no node can write to the record of another. */
export function holderIdOf({ node, secret }: { readonly node: string; readonly secret: string }): string {
  return hash("sha256", `${node}\n${secret}`).slice(0, 32);
}
