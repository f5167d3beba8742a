import type { ListenAddress } from "./transport/listeners.ts";

/** Invalid arguments or configuration. It is printed as one line on standard error, with exit code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** Parses `127.0.0.1:6443` or `[::1]:6443`. Port 0 selects a free port. @throws UsageError naming `what` */
export function parseListenAddress(text: string, what: string): ListenAddress {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || port > 65_535) throw new UsageError(`${what}: "${text}" is no address; write HOST:PORT`);
  return { host, port };
}
