// The workloads that consist of requests. Gets and creates use HTTP/1.1, as wrk does, and Leases and informers HTTP/2, as
// client-go does. Each server gets a third of the clients, so it does not matter which one leads.
import { once } from "node:events";
import { connect, type ClientHttp2Session, type ClientHttp2Stream, type OutgoingHttpHeaders } from "node:http2";
import { json } from "node:stream/consumers";
import { assertDefined } from "@triarch/base";
import type { ApiFixture } from "../api/fixture.ts";
import { HttpConnection } from "../api/http-connection.ts";
import { configMap, podManifest } from "../api/manifests.ts";
import { numberMark, type RequestShape } from "../api/request-shape.ts";
import { RequestBytes } from "../api/request-bytes.ts";
import { LoadConnection } from "../etcd/grpc-load.ts";
import { loads } from "../etcd/loads.ts";

export const namespace = "bench";
const clientsPerServer = 21;
const pods = 2_000;
const core = `/api/v1/namespaces/${namespace}`;
const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
const get: RequestShape = { method: "GET", path: `${core}/configmaps/read` };
const create: RequestShape = { method: "POST", path: `${core}/configmaps`, body: configMap(`c${numberMark}`, 1_000) };

/** Makes one request, and rejects unless it succeeds. */
export type Client = () => Promise<unknown>;

export interface RequestLoad {
  /** The number of requests that take a few tenths of a second of CPU. */
  readonly perSlice: number;
  /** Creates the objects that it reads, once for all rounds. */
  readonly fill?: (fixture: ApiFixture) => Promise<unknown>;
  readonly connect: (fixture: ApiFixture, connections: DisposableStack) => Promise<readonly Client[]>;
}

export const requestLoads: Readonly<Record<string, RequestLoad>> = {
  get: {
    perSlice: 630,
    fill: (fixture) => fixture.send("POST", create.path, configMap("read", 1_000)),
    connect: repeating(get, clientsPerServer),
  },
  create: { perSlice: 189, connect: repeating(create, clientsPerServer) },
  "lone-create": {
    perSlice: 15,
    async connect(fixture, connections) {
      const clients = await repeating(create, 1)(fixture, connections);
      let turn = 0;
      return [() => assertDefined(clients[turn++ % clients.length], "each server has a client")()];
    },
  },
  lease: {
    perSlice: 126,
    connect: (fixture, connections) =>
      Promise.all(copies(openSessions(fixture, connections), clientsPerServer).map(leaseHolder)),
  },
  informer: {
    perSlice: 3,
    fill: async (fixture) => {
      using connections = new DisposableStack();
      const body = podManifest({ containers: "one" });
      const clients = await repeating({ method: "POST", path: `${core}/pods`, body }, 1)(fixture, connections);
      let left = pods;
      await Promise.all(
        clients.map(async (createPod) => {
          while (left-- > 0) await createPod();
        }),
      );
    },
    connect: async (fixture, connections) =>
      openSessions(fixture, connections).map((session) => () => startInformer(session)),
  },
  "store-get": { perSlice: 630, connect: ofStore("linearizable") },
  "store-put": { perSlice: 315, connect: ofStore("put") },
};

function copies<T>(items: readonly T[], count: number): T[] {
  return Array.from({ length: count }, () => items).flat();
}

function repeating(shape: RequestShape, perServer: number): RequestLoad["connect"] {
  return (fixture, connections) =>
    Promise.all(
      copies(fixture.cluster.apiUrls, perServer).map(async (url): Promise<Client> => {
        const request = new RequestBytes(shape);
        let broken: Error | undefined;
        let pending: PromiseWithResolvers<{ readonly status: number }> | undefined;
        const connection = await HttpConnection.open(url, fixture.cluster.adminTls, (error) => {
          broken = error;
          pending?.reject(error);
        });
        connections.defer(() => connection.close());
        return async () => {
          if (broken !== undefined) throw broken;
          pending = Promise.withResolvers();
          request.setNumber(fixture.claimNumbers(1));
          connection.exchange(request.bytes, { onResponse: pending.resolve });
          const { status } = await pending.promise;
          if (status >= 300) throw new Error(`${shape.method} ${url}${shape.path}: ${status}`);
        };
      }),
    );
}

function openSessions({ cluster }: ApiFixture, connections: DisposableStack): ClientHttp2Session[] {
  // A session's error also fails its streams.
  const open = (url: string): ClientHttp2Session => connect(url, cluster.adminTls).on("error", () => undefined);
  return cluster.apiUrls.map((url) => connections.adopt(open(url), (session) => session.destroy()));
}

async function call(session: ClientHttp2Session, head: OutgoingHttpHeaders, body?: object): Promise<ClientHttp2Stream> {
  const stream = session.request({ "user-agent": "bench/1", "content-type": "application/json", ...head });
  if (body !== undefined) stream.end(JSON.stringify(body));
  const [{ ":status": status }] = (await once(stream, "response")) as [{ ":status": number }];
  if (status >= 300) throw new Error(`${String(head[":path"])}: ${status}`);
  return stream;
}

async function leaseHolder(session: ClientHttp2Session): Promise<Client> {
  const write = async (method: string, path: string, lease: object) =>
    (await json(await call(session, { ":method": method, ":path": path }, lease))) as { metadata: { name: string } };
  const spec = { holderIdentity: "bench", leaseDurationSeconds: 40 };
  let lease = await write("POST", leases, { metadata: { generateName: "holder-" }, spec });
  return async () => {
    const renewTime = new Date().toISOString().replace("Z", "000Z");
    lease = await write("PUT", `${leases}/${lease.metadata.name}`, { ...lease, spec: { ...spec, renewTime } });
  };
}

/** Reads a streaming list in protobuf, up to the bookmark that ends it. */
async function startInformer(session: ClientHttp2Session): Promise<void> {
  const query = "watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";
  const head = { ":path": `${core}/pods?${query}`, accept: "application/vnd.kubernetes.protobuf" };
  const endMark = "k8s.io/initial-events-end";
  let recent = Buffer.alloc(0);
  for await (const chunk of await call(session, head)) {
    recent = Buffer.concat([recent.subarray(-endMark.length), chunk as Buffer]);
    if (recent.includes(endMark)) return;
  }
  throw new Error("a watch ended before its initial events");
}

function ofStore(namePrefix: string): RequestLoad["connect"] {
  const load = loads.find(({ name }) => name.startsWith(namePrefix));
  return async ({ cluster }, connections) => {
    const opened = cluster.etcdUrls.map((url) => new LoadConnection(url, cluster.etcdTls));
    for (const connection of opened) connections.defer(() => void connection.close());
    await Promise.all(opened.map((connection) => connection.ready()));
    const request = await assertDefined(load, `a load is named ${namePrefix}`).prepare(opened);
    let sent = 0;
    return copies(opened, clientsPerServer).map(() => () => request(sent++));
  };
}
