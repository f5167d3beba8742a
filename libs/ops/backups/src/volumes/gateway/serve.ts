// The gateway's process. It listens on a socket in a folder that only its user can enter, and prints that socket's path.
// It exits when its input ends, which also happens when the API server dies.
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { Platform } from "@triarch/platform";
import { orderHeader, rejection, resticPath, type GatewayCalls, type ResticOrder } from "../orders.ts";
import { Gateway } from "./gateway.ts";
import { sendFailure, sendJson } from "./restic-protocol.ts";

/** Linux allows 107 bytes for a socket's path, and macOS 103. */
const temporaryPathLengthMax = 70;
/** Those whose clients have left count too, which the API thread no longer sees. */
const ordersMax = 128;
/** For restic's runs to remove their caches. */
const exitDelayMs = 250;

export async function serveGateway(platform: Platform): Promise<void> {
  const { files, network, process: own, os } = platform;
  const stopping = new AbortController();
  const gateway = new Gateway(platform, stopping.signal);
  // The API thread closes the connections, so that none is closed under a request.
  const options = { requestTimeout: 0, keepAliveTimeout: 0, maxHeaderSize: 64 * 1024, highWaterMark: 256 * 1024 };
  let orderCount = 0;
  const server = network.createHttpServer(options, (request, response) => {
    if (orderCount >= ordersMax)
      return sendFailure(request, response, rejection(503, "the destination of the backups is too slow; retry later"));
    orderCount += 1;
    dispatch(gateway, request, response)
      .catch((error: unknown) => sendFailure(request, response, error))
      .finally(() => (orderCount -= 1));
  });
  const parent = os.tmpdir().length > temporaryPathLengthMax ? "/tmp" : os.tmpdir();
  const folder = await files.mkdtemp(join(parent, "triarch-volumes-"));
  await once(server.listen(join(folder, "socket")), "listening");
  own.stdout.write(`${join(folder, "socket")}\n`);
  await new Promise<void>((resolve) => {
    own.stdin.once("close", resolve).once("end", resolve).resume();
    own.once("SIGTERM", resolve).once("SIGINT", resolve);
  });
  stopping.abort(new Error("the server is stopping"));
  files.rmSync(folder, { recursive: true, force: true });
  await platform.timers.sleep(exitDelayMs);
  // An ordinary exit waits for the file threads, which a share that hangs never releases.
  own.kill(own.pid, "SIGKILL");
}

async function dispatch(gateway: Gateway, request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (request.url === resticPath) {
    const order = JSON.parse(decodeURIComponent(String(request.headers[orderHeader]))) as ResticOrder;
    return gateway.restic(order, request, response);
  }
  const name = (request.url ?? "").slice(1) as keyof GatewayCalls;
  sendJson(response, 200, await gateway[name]((await json(request)) as never));
}
