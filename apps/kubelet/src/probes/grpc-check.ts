// One call of grpc.health.v1.Health/Check. Both messages have a single field, so they are encoded here.
import { once } from "node:events";
import { connect, type IncomingHttpHeaders } from "node:http2";

const statusNames = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
const responseBytesMax = 1024;

/** @throws Error unless the service reports SERVING */
export async function grpcCheck(authority: string, service: string, signal: AbortSignal): Promise<void> {
  const session = connect(`http://${authority}`);
  // The request fails with the same error.
  session.on("error", () => undefined);
  try {
    const headers = { "content-type": "application/grpc", te: "trailers", "user-agent": "kube-probe/1.36" };
    const path = "/grpc.health.v1.Health/Check";
    const call = session.request({ ":method": "POST", ":path": path, ...headers }, { signal });
    let metadata: IncomingHttpHeaders = {};
    let body = Buffer.alloc(0);
    const merge = (more: IncomingHttpHeaders): unknown => (metadata = { ...metadata, ...more });
    call.on("response", merge).on("trailers", merge);
    call.on("data", (chunk: Buffer) => (body = Buffer.concat([body, chunk]).subarray(0, responseBytesMax)));
    call.end(requestFrame(service));
    await once(call, "close", { signal });
    const { "grpc-status": code, "grpc-message": message = "" } = metadata;
    if (code !== "0") throw new Error(`health rpc failed with code ${String(code)} ${String(message)}`.trim());
    // Five bytes of framing, then field 1 as a varint. An empty message means UNKNOWN.
    const status = statusNames[body[5] === 0x08 ? (body[6] ?? 0) : 0];
    if (status !== "SERVING") throw new Error(`service unhealthy (responded with "${status}")`);
  } finally {
    session.destroy();
  }
}

function requestFrame(service: string): Buffer {
  const name = Buffer.from(service);
  const length: number[] = [];
  for (let rest = name.length; rest > 0; rest >>>= 7) length.push(rest > 0x7f ? (rest & 0x7f) | 0x80 : rest);
  const frame = Buffer.from([0, 0, 0, 0, 0, ...(name.length === 0 ? [] : [0x0a, ...length, ...name])]);
  frame.writeUInt32BE(frame.length - 5, 1);
  return frame;
}
