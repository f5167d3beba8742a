// The runtime closes its socket as soon as it has written a command's exit. Input that arrives after that resets the
// connection, which discards the output that a slow reader has left in the runtime's send buffer. The close itself waits
// behind that output, so it is looked up in the kernel's table of sockets, which has both ends of a local connection.
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { type Readable, Writable } from "node:stream";

/** With this much output unread, more may be waiting on the runtime's side. */
const backlogBytesMin = 256 * 1024;
/** Input is passed on in parts of up to this size, so that the table is read rarely. */
const batchBytes = 1024 * 1024;
const finWait1 = "04";

/** Wraps a command's input, and drops it once the runtime has closed the connection behind a backlog of output. */
export function withoutLateInput(
  input: Writable,
  outputs: readonly Readable[],
  hasClosed: () => Promise<boolean>,
): Writable {
  let isLate = false;
  const unlessLate = async (send: (done: () => void) => void, done: () => void): Promise<void> => {
    if (!isLate && outputs.some((output) => output.readableLength >= backlogBytesMin)) isLate = await hasClosed();
    if (isLate) done();
    else send(() => done());
  };
  return new Writable({
    highWaterMark: batchBytes,
    writev(chunks, done) {
      const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer));
      void unlessLate((sent) => input.write(bytes, sent), done);
    },
    final: (done) => void unlessLate((sent) => input.end(sent), done),
  });
}

/** Whether the other end of a local connection has closed it with data still unsent. */
export async function isClosingAtPeer({ localPort = 0, remotePort = 0 }: Socket): Promise<boolean> {
  const hex = (port: number): string => port.toString(16).toUpperCase().padStart(4, "0");
  const row = new RegExp(`:${hex(remotePort)} [\\dA-F]+:${hex(localPort)} ${finWait1} `);
  const tables = ["tcp", "tcp6"].map((name) => readFile(`/proc/net/${name}`, "latin1").catch(() => ""));
  return (await Promise.all(tables)).some((table) => row.test(table));
}
