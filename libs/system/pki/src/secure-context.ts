import type { SecureContextOptions, Server } from "node:tls";

/**
 * Makes each new connection use the certificates that `current` returns at that moment. Open connections are unaffected.
 * `current` must return a valid, complete context, including `minVersion`, with PEM strings.
 */
export function followSecureContext(server: Server, current: () => SecureContextOptions): void {
  let applied = current();
  server.prependListener("connection", () => {
    const next = current();
    if (next.cert === applied.cert && next.key === applied.key && next.ca === applied.ca) return;
    server.setSecureContext(next);
    applied = next;
  });
}
