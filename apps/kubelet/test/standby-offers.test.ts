// What a standby is told when its holder fails to prepare the changes.
import { PassThrough } from "node:stream";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { plainHome } from "@triarch/volumes";
import { readFrames } from "../src/copies/standby/frames.ts";
import { Offers } from "../src/copies/standby/offers.ts";

const skip = process.platform !== "linux" && "needs Linux";
const { signal } = new AbortController();

async function requestChanges(poolFreeBytes: number) {
  // Nothing can be written below this root.
  const home = { ...plainHome("/dev/null", "pv"), kind: "pooled" };
  const kept = { name: "pv", volume: {}, home, signal, read: (work: () => unknown) => work() };
  const space = { diskBytes: 2 ** 36, diskFreeBytes: 0, reserveBytes: 0, unbackedBytes: 0, poolFreeBytes };
  const context = {
    platform: systemPlatform,
    nodeName: "holder",
    kept: new Map([["pv", kept]]),
    pools: new Map([[home.root, { space }]]),
  };
  const shelves = { inTurn: (_names: unknown, work: () => unknown) => work() };
  const response = Object.assign(new PassThrough(), { writeHead: () => ({ flushHeaders: () => undefined }) });
  const query = new URLSearchParams({ node: "standby", request: JSON.stringify({ volumes: [{ name: "pv" }] }) });
  await new Offers(context as never, shelves as never, {} as never).serve(query, response as never, signal);
  return Array.fromAsync(readFrames(response));
}

t.test("a failure on a full disk is reported as the full disk", { skip }, async (t) => {
  await t.rejects(requestChanges(0), { message: /^the disk of holder has no room for a point/ });
  await t.rejects(requestChanges(2 ** 35), { message: /^cannot begin a copy: mkdir/ }, "with room, it keeps its cause");
});
