import { PassThrough } from "node:stream";
import t from "tap";
import { PodStreams } from "../src/server/streaming-target.ts";

function nodeWithPod() {
  const node = { uid: "first" as string | undefined, sandbox: "a" as string | undefined, calls: [] as string[] };
  const runtime = {
    async getPod() {
      node.calls.push("getPod");
      return { sandboxes: node.sandbox === undefined ? [] : [{ id: node.sandbox, ready: true }] };
    },
    async connect(id: string, port: number) {
      node.calls.push(`connect ${id}`);
      if (id !== node.sandbox) throw new Error("the pod is not running");
      if (port !== 80) throw new Error("connection refused");
      return new PassThrough();
    },
  };
  const pods = { find: () => (node.uid === undefined ? undefined : { metadata: { uid: node.uid } }) };
  const streams = new PodStreams({ pods, runtime: runtime as never });
  const connect = (port = 80) => streams.connect({ namespace: "shop", pod: "db", port }, new AbortController().signal);
  return { node, connect };
}

t.test("forwarded connections look their sandbox up once", async (t) => {
  const { node, connect } = nodeWithPod();
  for (let count = 0; count < 3; count++) await connect();
  t.same(node.calls.splice(0), ["getPod", "connect a", "connect a", "connect a"]);
  await t.rejects(connect(81), /refused/);
  t.same(node.calls, ["connect a", "getPod"], "a closed port is tried once");
});

t.test("they follow a new sandbox or a new pod, and end with the pod", async (t) => {
  const { node, connect } = nodeWithPod();
  await connect();
  Object.assign(node, { sandbox: "b", calls: [] });
  await connect();
  t.same(node.calls, ["connect a", "getPod", "connect b"]);
  Object.assign(node, { uid: "second", sandbox: "c", calls: [] });
  await connect();
  t.same(node.calls, ["getPod", "connect c"]);
  node.sandbox = undefined;
  await t.rejects(connect(), /pod is not running/);
  node.uid = undefined;
  await t.rejects(connect(), /pod does not exist/);
});
