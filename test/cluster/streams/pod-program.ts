// The pods' side of the stream tests. It runs in a container, with the test's folder at /shared, and imports only Node.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { constants, openSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import type { Socket } from "node:net";
import { createServer } from "node:net";
import type { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";

const payload = readFileSync("/shared/payload");
/** Longer than any timer that a hop might start at a half-close. */
const responseDelayMs = 35_000;
const record = (name: string, text: string): void => writeFileSync(`/shared/${name}`, text);

async function digestOf(input: Readable): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of input.iterator({ destroyOnReturn: false })) hash.update(chunk as Buffer);
  return hash.digest("hex");
}

const behaviours: Readonly<Record<string, (socket: Socket, name: string) => unknown>> = {
  download: (socket) => socket.resume().end(payload),
  echo: (socket) => socket.pipe(socket),
  digest: async (socket) => socket.end(await digestOf(socket)),
  "late-digest": async (socket) => socket.end(await delay(responseDelayMs, await digestOf(socket))),
  "end-then-read": async (socket, name) => {
    await delay(responseDelayMs, socket.end("ended"));
    record(name, await digestOf(socket));
  },
  reset: (socket) => socket.write("bye", () => setTimeout(() => socket.resetAndDestroy(), 500)),
  flood: (socket, name) => {
    const fill = (): void => {
      while (socket.write(payload));
    };
    socket.on("drain", fill).once("close", () => record(name, "closed"));
    // kubectl can pass its client's reset on as the end of the input.
    socket.resume().once("end", () => socket.destroy());
    fill();
  },
};

/** On the first port, a connection starts with `BEHAVIOUR/NAME` in 64 bytes. On the second, that is the path. */
function serve(port: number): void {
  const behave = (socket: Socket, path: string): void => {
    const [behaviour = "", name = ""] = path.trim().split("/");
    Promise.resolve(behaviours[behaviour]?.(socket, name)).catch(() => socket.destroy());
  };
  createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => undefined);
    socket.once("readable", () => behave(socket, String(socket.read(64))));
  }).listen(port, "127.0.0.1");
  const http = createHttpServer({ requestTimeout: 0 }, (request, response) => {
    const { socket } = request;
    if (request.url === "/digest") void digestOf(request).then((digest) => response.end(digest), console.error);
    else if (request.url === "/until-close")
      socket.end(Buffer.concat([Buffer.from("HTTP/1.0 200 OK\r\n\r\n"), payload]));
    else if (request.url === "/reset") response.write("bye", () => setTimeout(() => socket.resetAndDestroy(), 500));
    else response.end(payload);
  });
  http.listen(port + 1).on("upgrade", (request, socket) => {
    socket.on("error", () => undefined);
    socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n");
    behave(socket as Socket, request.url?.slice(1) ?? "");
  });
}

/** Exits when every buffer between here and the reader is full, and records how much it wrote. */
async function fill(name: string): Promise<void> {
  const output = openSync("/proc/self/fd/1", constants.O_WRONLY | constants.O_NONBLOCK);
  let writtenBytes = 0;
  for (let refusals = 0; refusals < 60;) {
    try {
      writtenBytes += writeSync(output, payload, 0, 65_536);
      refusals = 0;
    } catch {
      await delay(50, (refusals += 1));
    }
  }
  record(name, String(writtenBytes));
}

const [mode, argument = ""] = process.argv.slice(2);
if (mode === "serve") serve(Number(argument));
else {
  // The first input shows that the client is attached.
  await once(process.stdin, "data");
  await fill(argument);
  process.exit(0);
}
