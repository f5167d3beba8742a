// Connects to a port on a pod's loopback address. A socket keeps the network namespace in which it was made, so the kubelet
// holds the connection itself, with its half-closes and resets.
import { once } from "node:events";
import { Socket } from "node:net";
import { SocketThread } from "./socket-thread.ts";

const dialTimeoutMs = 30_000;
const threadIdleMs = 60_000;

const thread = new SocketThread(threadIdleMs);

/**
 * Tries IPv4, and then IPv6.
 * @param namespace the file of the pod's network namespace, such as `/proc/PID/ns/net`
 * @throws Error if the connection fails, or the signal aborts before it is made
 */
export async function connectInPod(namespace: string, port: number, signal: AbortSignal): Promise<Socket> {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(dialTimeoutMs)]);
  const dial = async (host: string): Promise<Socket> => {
    const handle = await thread.bind({ namespace, host }, deadline);
    const socket = new Socket({ handle, allowHalfOpen: true, noDelay: true }).on("error", () => undefined);
    try {
      await once(socket.connect(port, host), "connect", { signal: deadline });
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  };
  return await dial("127.0.0.1").catch((error: unknown) => dial("::1").catch(() => Promise.reject(error as Error)));
}
