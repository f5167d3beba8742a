// One connection to a pod's port. containerd's own forwarding passes no half-close on, and cuts the connection 1 s after
// either side has ended. So the kubelet connects by itself, and asks the runtime only if that fails, as for a pod in a
// virtual machine.
import { Duplex } from "node:stream";
import { finished } from "node:stream/promises";
import { connectInPod } from "@triarch/cri";
import { ConnectFailure } from "@triarch/streaming";
import type { Connection } from "../api/connection.ts";
import { namespaceModes, sandboxStates } from "../api/messages.ts";
import { cri } from "../api/methods.ts";
import { openSession, textOf } from "./spdy-session.ts";

interface SandboxInfo {
  readonly runtimeSpec?: {
    readonly linux?: { readonly namespaces?: readonly { readonly type?: string; readonly path?: string }[] };
  } | null;
}

export async function connectToPort(
  runtime: Connection,
  id: string,
  port: number,
  signal: AbortSignal,
): Promise<Duplex> {
  const namespace = await networkNamespaceOf(runtime, id, signal);
  const direct = namespace ? await connectInPod(namespace, port, signal).catch(() => undefined) : undefined;
  if (direct !== undefined) return direct;
  const { url } = await runtime.call(cri.portForward, { id }, { signal });
  return forwardPort(url, port, signal);
}

async function networkNamespaceOf(runtime: Connection, id: string, signal: AbortSignal): Promise<string | undefined> {
  const { status, info } = await runtime.call(cri.sandboxStatus, { id, verbose: true }, { signal });
  if (status?.state !== sandboxStates.ready) throw new Error("the pod is not running");
  if (status.linux?.namespaces?.options?.network === namespaceModes.node) return "/proc/self/ns/net";
  const { runtimeSpec } = JSON.parse(info["info"] ?? "{}") as SandboxInfo;
  return runtimeSpec?.linux?.namespaces?.find(({ type }) => type === "network")?.path;
}

/** The runtime connects after this returns, and has one kind of error. It is a reset if the pod had responded. */
async function forwardPort(url: string, port: number, signal: AbortSignal): Promise<Duplex> {
  const session = await openSession(url, "portforward.k8s.io", signal);
  const headers = { port: String(port), requestid: "0" };
  const problem = textOf(session.open({ ...headers, streamtype: "error" }).end());
  const data = session.open({ ...headers, streamtype: "data" });
  const connection = new Duplex({
    read: () => void data.resume(),
    // The error stream tells why the runtime takes no more data.
    write: (chunk: Buffer, _encoding, done) => void data.write(chunk, () => done()),
    final: (done) => void data.end(() => done()),
  });
  let hasResponded = false;
  connection.on("error", () => undefined).once("close", () => session.close());
  data.on("data", (chunk: Buffer) => {
    hasResponded = true;
    if (!connection.push(chunk)) data.pause();
  });
  const received = finished(data, { writable: false }).catch(() => undefined);
  void Promise.all([problem, received]).then(([text]) => {
    if (text === "") connection.push(null);
    else connection.destroy(hasResponded ? new Error(text) : new ConnectFailure(text));
  });
  return connection;
}
