import { once } from "node:events";
import type { Platform } from "@triarch/platform";

const connectTimeoutMs = 10_000;

/** The address from which this machine connects to the URL's host. Undefined if it cannot connect now. */
export async function sourceAddressTowards(platform: Platform, url: string): Promise<string | undefined> {
  const { hostname, port } = new URL(url);
  const socket = platform.network.connect({ host: hostname.replace(/^\[|\]$/g, ""), port: Number(port || 443) });
  try {
    await once(socket, "connect", { signal: platform.timers.timeout(connectTimeoutMs) });
    return socket.localAddress;
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}
