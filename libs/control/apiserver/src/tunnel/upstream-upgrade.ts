// Sends an upgrade request to a kubelet or a pod, on a dedicated connection.
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Platform } from "@triarch/platform";

export interface UpgradeRequest {
  readonly url: URL;
  readonly method: string;
  readonly headers: Readonly<Record<string, string | string[]>>;
  /** The client certificate and trusted CA, for https. */
  readonly tls: UpstreamTls;
  readonly signal: AbortSignal;
}

export interface UpstreamTls {
  readonly cert?: string;
  readonly key?: string;
  readonly ca?: string;
  /** Makes every certificate in `ca` a trust anchor. */
  readonly allowPartialTrustChain?: boolean;
  readonly rejectUnauthorized?: boolean;
}

export type UpgradeResult =
  | {
      readonly kind: "upgraded";
      /** Alternating names and values. */
      readonly rawHeaders: readonly string[];
      readonly socket: Socket;
      /** Bytes that were already read after the response headers. */
      readonly head: Buffer;
    }
  | { readonly kind: "rejected"; readonly response: IncomingMessage };

/** How long to wait for the connection and the response headers. */
const upgradeTimeoutMs = 30_000;

/** @throws Error if the connection or TLS handshake fails, the request times out, or the caller disconnects */
export async function requestUpgrade(
  platform: Platform,
  { url, method, headers, tls, signal }: UpgradeRequest,
): Promise<UpgradeResult> {
  const outgoing = platform.network.request(url, { method, headers, agent: false, ...tls });
  const abort = (): void => void outgoing.destroy(new Error("the client is gone"));
  const timer = platform.timers.after(upgradeTimeoutMs, () => {
    outgoing.destroy(new Error(`no response within ${upgradeTimeoutMs / 1000} s`));
  });
  signal.addEventListener("abort", abort, { once: true });
  try {
    if (signal.aborted) abort();
    return await new Promise<UpgradeResult>((resolve, reject) => {
      outgoing.once("error", reject);
      outgoing.once("upgrade", (response, socket, head) => {
        // The upstream may end its side, or break off, before the tunnel is set up.
        socket.on("error", () => undefined).allowHalfOpen = true;
        resolve({ kind: "upgraded", rawHeaders: response.rawHeaders, socket, head });
      });
      outgoing.once("response", (response) => resolve({ kind: "rejected", response }));
      outgoing.end();
    });
  } finally {
    timer.cancel();
    signal.removeEventListener("abort", abort);
  }
}
