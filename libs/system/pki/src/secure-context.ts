import type { SecureContextOptions, Server } from "node:tls";

/**
 * Makes each new connection use the certificates that `current` returns at that moment. Open connections are unaffected.
 * `current` must return a valid, complete context, including `minVersion`, with PEM strings.
 * Every certificate in `ca` is a trust anchor.
 */
export function followSecureContext(server: Server, current: () => SecureContextOptions): void {
  let applied = current();
  trustEveryCa(server);
  server.prependListener("connection", () => {
    const next = current();
    if (next.cert === applied.cert && next.key === applied.key && next.ca === applied.ca) return;
    server.setSecureContext(next);
    trustEveryCa(server);
    applied = next;
  });
}

interface ServerInternals {
  readonly _sharedCreds: { readonly context: { setAllowPartialTrustChain(): void } };
}

/**
 * Makes every certificate in the server's `ca` a trust anchor, as Go does; OpenSSL otherwise requires a self-signed root.
 * Certificates that a client presents stay untrusted. Call it again after `setSecureContext`.
 *
 * `tls.Server` drops the option `allowPartialTrustChain`, so the flag is set on its context.
 */
export function trustEveryCa(server: Server): void {
  (server as unknown as ServerInternals)._sharedCreds.context.setAllowPartialTrustChain();
}
