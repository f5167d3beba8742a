// Each kind of stream with a slow reader, a slow writer, a half-close and a reset. The checks mostly wait, and run at once.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { WebSocket } from "ws";
import { until } from "../../support/until.ts";
import type { Ending } from "./clients.ts";
import { digestOf, payload, program, type Site } from "./site.ts";

/** Resolves with what was found and what is right. */
export type Checks = Readonly<Record<string, () => Promise<readonly [found: unknown, wanted: unknown]>>>;

const digest = digestOf(payload);
const pods = "/api/v1/namespaces/default/pods";
const summary = (bytes: Buffer): string => `${bytes.length} bytes, ${digestOf(bytes)}`;
const isWhole = (bytes: Buffer) => [summary(bytes), summary(payload)] as const;
const failureOf = ({ exitCode, stderr }: Ending): string => (exitCode === 0 ? "" : `exit ${exitCode}: ${stderr}`);
const printsPayload = (end: Ending) => [failureOf(end) + summary(end.stdout), summary(payload)] as const;
const printsDigest = (end: Ending) => [failureOf(end) + String(end.stdout).slice(0, 64), digest] as const;
/** Reading a socket as a whole would destroy it at its end. */
const readAll = (socket: Socket): Promise<Buffer> => buffer(socket.iterator({ destroyOnReturn: false }));

/** The payload over 70 s, with a pause of 35 s after each half. */
function slowInput(): Readable {
  return Readable.from(
    (async function* () {
      for (const half of [payload.subarray(0, 1_500_000), payload.subarray(1_500_000)]) {
        yield half;
        await delay(35_000);
      }
    })(),
  );
}

function typing(): Readable {
  return Readable.from(
    (async function* () {
      for (;;) yield await delay(200, "key", { ref: false });
    })(),
  );
}

/** One line, and no end. */
function firstLine(): Readable {
  const input = new Readable({ read: () => undefined });
  input.push("go\n");
  return input;
}

export function commandChecks(site: Site, protocol: "websocket" | "spdy"): Checks {
  const { clients, folder } = site;
  const usesWebSockets = protocol === "websocket";
  const fast = { ...site.fast, usesWebSockets };
  const slow = { ...site.slow, usesWebSockets };
  const shell = (script: string): string[] => ["exec", "-i", "server", "--", "sh", "-c", script];
  const attach = (pod: string): string[] => ["attach", "-i", "--quiet", `${pod}-${protocol}`];
  const stalled = async (args: readonly string[], name: string, input = firstLine()) => {
    const written = site.recorded(name).then((bytes) => delay(6_000, Number(bytes)));
    const end = await clients.run(fast, args, input, written);
    return [
      [failureOf(end), end.stdout.length],
      ["", await written],
    ] as const;
  };
  return {
    "exec, slow reader": async () => printsPayload(await clients.run(slow, shell("cat /shared/payload"))),
    "exec, slow reader, and input that is never read": async () => {
      const input = Readable.from(Array.from({ length: 10 }, () => payload));
      return printsPayload(await clients.run(slow, shell("sleep 3; cat /shared/payload"), input));
    },
    "exec, a reader that pauses while the command exits": () =>
      stalled(["exec", "-i", "server", "--", ...program, "fill", `exec-${protocol}`], `exec-${protocol}`),
    "exec, a reader that pauses while the command exits, and input continues": () => {
      const name = `typing-${protocol}`;
      return stalled(["exec", "-i", "server", "--", ...program, "fill", name], name, typing());
    },
    "exec, slow writer": async () => printsDigest(await clients.run(fast, shell("sha256sum"), slowInput())),
    "exec, output long after the end of a slowly read input": async () => {
      const script = "sleep 10; sum=$(sha256sum); sleep 35; echo $sum";
      return printsDigest(await clients.run(fast, shell(script), Readable.from([payload])));
    },
    "exec, a client that is killed ends its session": async () => {
      const child = clients.start(fast, shell(`echo begun; cat; echo ended >/shared/killed-${protocol}`));
      const first = String(await once(child.stdout, "data"));
      child.kill("SIGKILL");
      const count = async () => String((await clients.run(fast, shell(`ps | grep -c [k]illed-${protocol}`))).stdout);
      return [
        [first, await until("its end", 100_000, async () => (await count()) === "0\n" || undefined, 3_000)],
        ["begun\n", true],
      ];
    },
    "cp, slow reader": async () => {
      const copy = join(folder, `copy-${protocol}`);
      const end = await clients.run(slow, ["cp", "server:/shared/payload", copy]);
      return printsPayload({ ...end, stdout: await readFile(copy) });
    },
    "cp into a pod": async () => {
      const end = await clients.run(slow, ["cp", join(folder, "payload"), `server:/shared/upload-${protocol}`]);
      return printsPayload({ ...end, stdout: await readFile(join(folder, `upload-${protocol}`)) });
    },
    "attach, slow reader": async () => printsPayload(await clients.run(slow, attach("printer"), firstLine())),
    "attach, a reader that pauses while the container exits": () => stalled(attach("filler"), `attach-${protocol}`),
    "attach, slow writer and half-close": async () =>
      printsDigest(await clients.run(fast, attach("summer"), slowInput())),
    ...connectionChecks("port-forward", async (speed, behaviour) =>
      (await clients.forward(speed === "slow" ? slow : fast, "server", 7000))(behaviour),
    ),
    "port-forward to a pod on the host's network, half-close": async () => {
      const open = await clients.forward(fast, "on-host", 17_100);
      return [await text(open("late-digest").end(payload)), digest];
    },
    "port-forward, a reset by either side ends only its own connection": async () => {
      const open = await clients.forward(fast, "server", 7000);
      const bystander = open("echo");
      const last = await text(open("reset"));
      const flooded = open(`flood/flood-${protocol}`);
      await once(flooded, "data");
      flooded.resetAndDestroy();
      const seenByPod = await site.recorded(`flood-${protocol}`);
      const echoes = await Promise.all([text(bystander.end("old")), text(open("echo").end("new"))]);
      return [
        [last, seenByPod, ...echoes],
        ["bye", "closed", "old", "new"],
      ];
    },
  };
}

function connectionChecks(kind: string, open: (speed: "fast" | "slow", behaviour: string) => Promise<Socket>): Checks {
  return {
    [`${kind}, slow reader`]: async () => {
      const socket = await open("slow", "download");
      const pings = setInterval(() => socket.write("ping"), 1_000);
      return isWhole(await buffer(socket).finally(() => clearInterval(pings)));
    },
    [`${kind}, slow writer`]: async () => [await text(slowInput().pipe(await open("fast", "digest"))), digest],
    [`${kind}, a response long after a half-close`]: async () => [
      await text((await open("fast", "late-digest")).end(payload)),
      digest,
    ],
  };
}

export function requestChecks(site: Site): Checks {
  const { clients, fast, slow } = site;
  const proxy = `${pods}/server:7001/proxy`;
  const overWebSocket = async (path: string, protocol: string): Promise<Buffer[]> => {
    const { ca, cert, key } = clients.tls;
    const socket = new WebSocket(`wss://127.0.0.1:${slow.port}${path}`, protocol, { ca, cert, key });
    const messages: Buffer[] = [];
    socket.on("message", (data) => messages.push(data as Buffer));
    socket.once("open", () => path.includes("ports=") && socket.send(`\0${"download".padEnd(64)}`));
    const pings = setInterval(() => socket.readyState === socket.OPEN && socket.ping(), 1_000);
    await once(socket, "close").finally(() => clearInterval(pings));
    return messages;
  };
  return {
    "logs, slow reader": async () => printsPayload(await clients.run(slow, ["logs", "logger"])),
    "logs over a WebSocket, slow reader": async () =>
      isWhole(Buffer.concat(await overWebSocket(`${pods}/logger/log`, "binary.k8s.io"))),
    "logs, a reader that pauses": async () =>
      printsPayload(await clients.run(fast, ["logs", "logger"], undefined, delay(45_000))),
    "port-forward over a WebSocket's channels, slow reader": async () => {
      const messages = await overWebSocket(`${pods}/server/portforward?ports=7000`, "v4.channel.k8s.io");
      const data = messages.filter((message) => message[0] === 0).map((message) => message.subarray(1));
      return isWhole(Buffer.concat(data).subarray(2));
    },
    "proxy, slow reader": async () => printsPayload(await clients.run(slow, ["get", "--raw", `${proxy}/download`])),
    "proxy, slow reader of a response that ends with its connection": async () =>
      printsPayload(await clients.run(slow, ["get", "--raw", `${proxy}/until-close`])),
    "proxy, slow writer": async () =>
      printsDigest(await clients.run(fast, ["create", "--raw", `${proxy}/digest`, "-f", "-"], slowInput())),
    "proxy, a reset fails the request": async () => [
      (await clients.run(fast, ["get", "--raw", `${proxy}/reset`])).exitCode,
      1,
    ],
    ...connectionChecks("upgraded proxy", (speed, behaviour) => clients.upgrade(site[speed], `${proxy}/${behaviour}`)),
    "upgraded proxy, an upload long after the pod's half-close": async () => {
      const socket = await clients.upgrade(fast, `${proxy}/end-then-read/upgraded`);
      const first = String(await readAll(socket));
      socket.end(await delay(35_000, payload));
      return [
        [first, await site.recorded("upgraded")],
        ["ended", digest],
      ];
    },
    "upgraded proxy, a reset ends the connection after its data": async () => [
      await text(await clients.upgrade(fast, `${proxy}/reset`)),
      "bye",
    ],
  };
}
