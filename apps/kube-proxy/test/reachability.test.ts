import { EventEmitter } from "node:events";
import t from "tap";
import type { EndpointSlice } from "@triarch/apimachinery";
import { systemPlatform, type Platform } from "@triarch/platform";
import { respondingPort } from "../src/reachability/peer-check.ts";
import { peersOfRound, ringFrom, watchedCount } from "../src/reachability/probe-plan.ts";
import { withoutLostNodes } from "../src/reachability/usable-endpoints.ts";

const peers = Array.from({ length: 1_000 }, (_, index) => ({ name: `n${index}`, ip: "", kubeletPort: undefined }));

t.test("a round is small at 1,000 nodes, and every node has its turn", async (t) => {
  const ring = ringFrom("n0", peers.slice(1));
  for (const [state, sizeMax, rounds] of [
    ["up", 4, 996],
    ["lost", 4, 250],
    ["new", 16, 63],
  ] as const) {
    const all = Array.from({ length: rounds }, (_, round) => peersOfRound(ring, () => state, round));
    t.equal(Math.max(...all.map(({ length }) => length)), sizeMax, state);
    t.equal(new Set(all.flat()).size, ring.length);
  }
});

t.test("every node has the same number of watchers, also beside lost ones", async (t) => {
  const cluster = peers.slice(0, 50);
  const isLost = ({ name }: { name: string }) => name.endsWith("7");
  const watched = cluster
    .filter((own) => !isLost(own))
    .flatMap((own) =>
      peersOfRound(
        ringFrom(
          own.name,
          cluster.filter((peer) => peer !== own),
        ),
        (peer) => (isLost(peer) ? "lost" : "up"),
        0,
      ).slice(0, watchedCount),
    );
  t.same(
    [
      ...new Set(
        Map.groupBy(watched, ({ name }) => name)
          .values()
          .map(({ length }) => length),
      ),
    ],
    [watchedCount],
  );
});

t.test("the last ready endpoints stay", async (t) => {
  const slice = (nodes: string, addressType = "IPv4", name = "http"): EndpointSlice => ({
    addressType,
    ports: [{ name }],
    endpoints: [...nodes].map((node) => ({
      addresses: [],
      nodeName: node.toLowerCase(),
      conditions: { ready: node === node.toLowerCase() },
    })),
  });
  const left = (slices: EndpointSlice[], spec = {}) =>
    withoutLostNodes({ spec }, slices, new Set("a")).map(({ endpoints }) =>
      endpoints?.map(({ nodeName }) => nodeName).join(""),
    );
  t.same(left([slice("ab")]), ["b"]);
  t.same(left([slice("a"), slice("b")]), ["", "b"]);
  t.same(left([slice("aB")]), ["ab"], "b is not ready");
  t.same(left([slice("a"), slice("b", "IPv6")]), ["a", "b"], "of each family");
  t.same(left([slice("a"), slice("b", "IPv4", "admin")]), ["a", "b"], "and of each port");
  t.same(left([slice("ab")], { publishNotReadyAddresses: true }), ["ab"]);
});

t.test("a node that responds after 600 ms is up, and returns if it was lost", async (t) => {
  const { timers } = systemPlatform;
  const connect = () => {
    const socket = Object.assign(new EventEmitter(), { destroy() {} });
    timers.after(600, () => socket.emit("connect"));
    return socket;
  };
  const platform = { timers, network: { connect } } as unknown as Platform;
  for (const attempts of [4, 1])
    t.equal(
      await respondingPort(platform, { host: "192.0.2.1", ports: [1], attempts }),
      1,
      `with ${attempts} attempts`,
    );
});
