// The queries of a pod's resolver, over UDP with EDNS. A call is a few queries for each of `scale` concurrent clients.
import { createSocket } from "node:dgram";
import type { Operation, Side } from "./operation.ts";
import { namespace } from "./population.ts";

export interface DnsSide extends Side {
  readonly client: DnsClient;
}

interface Expected {
  readonly type?: keyof typeof types;
  /** 0 expects NXDOMAIN. */
  readonly answersMin: number;
}

const types = { A: 1, SRV: 33 };
const ednsRecord = [0, 0, 41, 0x04, 0xd0, 0, 0, 0, 0, 0, 0];
const timeoutMs = 1_000;
const queriesPerClient = 10;
const zone = `${namespace}.svc.cluster.local`;
export const readyName = `app-0.${zone}`;

export class DnsClient implements AsyncDisposable {
  readonly #socket = createSocket("udp4");
  readonly #port: number;
  readonly #waiting = new Map<number, (response: Buffer | undefined) => void>();
  #lastId = 0;
  receivedBytes = 0;

  constructor(port: number) {
    this.#port = port;
    this.#socket.on("message", (response) => {
      this.receivedBytes += response.length;
      this.#waiting.get(response.readUInt16BE(0))?.(response);
    });
  }

  /** @throws Error unless the expected response arrives */
  async query(name: string, { type = "A", answersMin }: Expected): Promise<void> {
    const id = (this.#lastId = (this.#lastId + 1) & 0xffff);
    const labels = name.split(".").flatMap((label) => [label.length, ...Buffer.from(label)]);
    const header = [id >> 8, id & 0xff, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
    const { promise, resolve } = Promise.withResolvers<Buffer | undefined>();
    using _timeout = setTimeout(resolve, timeoutMs, undefined);
    this.#waiting.set(id, resolve);
    this.#socket.send(
      Buffer.from([...header, ...labels, 0, 0, types[type], 0, 1, ...ednsRecord]),
      this.#port,
      "127.0.0.1",
    );
    const response = await promise.finally(() => this.#waiting.delete(id));
    if (response === undefined) throw new Error(`no response for ${name}`);
    const [rcode, answers] = [response.readUInt8(3) & 0xf, response.readUInt16BE(6)];
    if (rcode !== (answersMin === 0 ? 3 : 0) || answers < answersMin)
      throw new Error(`${name}: response code ${rcode} with ${answers} answers`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#socket[Symbol.asyncDispose]();
  }
}

function lookups(name: string, nameOf: (id: string) => string, expected: Expected): Operation<DnsSide> {
  return {
    name: `DNS: ${name}`,
    prepare: ({ client, scale }, number) => {
      const resolver = async (_: unknown, pod: number): Promise<void> => {
        for (let at = 0; at < queriesPerClient; at++) await client.query(nameOf(`${number}-${pod}-${at}`), expected);
      };
      return () => Promise.all(Array.from({ length: scale }, resolver));
    },
  };
}

export const dnsOperations: readonly Operation<DnsSide>[] = [
  lookups("a Service", () => `app-7.${zone}`, { answersMin: 1 }),
  lookups("a step of the search path", (id) => `www.${id}.example.${zone}`, { answersMin: 0 }),
  lookups("a headless Service", () => `db.${zone}`, { answersMin: 2 }),
  lookups("SRV records", () => `_http._tcp.db.${zone}`, { type: "SRV", answersMin: 2 }),
  lookups("a cached outside name", () => "www.example", { answersMin: 1 }),
  lookups("a forwarded name", (id) => `www.${id}.example`, { answersMin: 1 }),
];
