// Connects to a port on a pod's loopback address. A socket keeps the network namespace in which it was made, so this thread
// enters the pod's for that one step. The kubelet then holds the connection itself, with its half-closes and resets.
import { once } from "node:events";
import type { DynamicLibraryResult } from "node:ffi";
import { open } from "node:fs/promises";
import { BoundSocket, Socket } from "node:net";

const dialTimeoutMs = 30_000;
/** CLONE_NEWNET of sched.h. */
const networkNamespaceType = 0x4000_0000;
const signatures = { setns: { arguments: ["i32", "i32"], return: "i32" } } as const;

let libc: DynamicLibraryResult<typeof signatures> | undefined;

/**
 * Tries IPv4, and then IPv6.
 * @param networkNamespace its file, such as `/proc/PID/ns/net`
 * @throws Error if the connection fails, or the signal aborts before it is made
 */
export async function connectInPod(networkNamespace: string, port: number, signal: AbortSignal): Promise<Socket> {
  await using pod = await open(networkNamespace);
  await using own = await open("/proc/self/ns/net");
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(dialTimeoutMs)]);
  const dial = async (host: string): Promise<Socket> => {
    const handle = inNamespace({ entered: pod.fd, own: own.fd }, () => new BoundSocket({ host }));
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

/** `make` must be synchronous, so that nothing else on this thread runs in that namespace. */
function inNamespace<T>({ entered, own }: { readonly entered: number; readonly own: number }, make: () => T): T {
  libc ??= process.getBuiltinModule("node:ffi").dlopen(null, signatures);
  const { setns } = libc.functions;
  // Entering its own namespace first proves that this thread can return to it.
  if (setns(own, networkNamespaceType) !== 0 || setns(entered, networkNamespaceType) !== 0)
    throw new Error("cannot enter the pod's network namespace, which needs CAP_SYS_ADMIN");
  try {
    return make();
  } finally {
    // Every later connection and child process would be in the pod's network.
    if (setns(own, networkNamespaceType) !== 0) process.abort();
  }
}
