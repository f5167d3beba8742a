// One connection to a pod's port, through the runtime's streaming server.
import { Duplex } from "node:stream";
import { finished } from "node:stream/promises";
import { openSession, textOf } from "./spdy-session.ts";

/** The runtime connects after this returns, so a closed port is an error of the connection. */
export async function forwardPort(url: string, port: number, signal: AbortSignal): Promise<Duplex> {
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
  connection.on("error", () => undefined).once("close", () => session.close());
  data.on("data", (chunk: Buffer) => connection.push(chunk) || data.pause());
  const received = finished(data, { writable: false }).catch(() => undefined);
  void Promise.all([problem, received]).then(([text]) => {
    if (text === "") connection.push(null);
    else connection.destroy(new Error(text));
  });
  return connection;
}
