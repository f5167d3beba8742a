// triarch's cluster DNS and CoreDNS with kubeadm's plugins, on the same Services and before the same upstream server.
import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { EndpointSlice, Service } from "@triarch/apimachinery";
import { readKubeconfig } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { bundleProgram } from "../../build/bundle.ts";
import { freeBasePort, startServers, thisCheckout } from "../servers.ts";
import { ApiClient } from "./api-client.ts";
import { DnsClient, type DnsSide, readyName } from "./dns-operations.ts";
import type { DnsConfig } from "./dns-server.ts";
import type { Sides } from "./measure.ts";
import { service } from "./objects.ts";
import type { Scale } from "./operation.ts";
import { createMany, createNamespace, namespace, pathOf } from "./population.ts";
import { startReplay } from "./replay.ts";

const ports = { ours: 23_653, peer: 23_654 };
const startAttemptsMax = 100;
/** An A record for the question's name, with a TTL of 30 s. */
const upstreamAnswer = Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 30, 0, 4, 192, 0, 2, 1]);

export async function startDnsSides(
  resources: AsyncDisposableStack,
  folder: string,
  scale: Scale,
): Promise<Sides<DnsSide>> {
  const upstreamPort = await startUpstream(resources);
  const servers = await startServers(await freeBasePort([24_100, 24_400, 24_700]), ["--masters", "1"]);
  resources.defer(() => servers.close());
  using api = new ApiClient(
    servers.apiUrls[0] ?? "",
    await readKubeconfig(servers.kubeconfig, () => undefined, { platform }),
  );
  const config: DnsConfig = { port: ports.ours, upstreamPort, ...(await createServices(api, scale)) };
  await writeFile(join(folder, "dns.json"), JSON.stringify(config));
  await writeFile(join(folder, "Corefile"), corefile(servers.kubeconfig, upstreamPort));
  await bundleProgram(thisCheckout, join(import.meta.dirname, "dns-server.ts"), folder);
  await writeFile(join(folder, "package.json"), '{"type":"module"}');
  const start = async (port: number, [program = "", ...args]: readonly string[]): Promise<DnsSide> => {
    const child = spawn(program, args, { cwd: folder, stdio: ["ignore", "ignore", "inherit"] });
    await once(child, "spawn");
    resources.defer(() => void child.kill("SIGKILL"));
    const client = resources.use(new DnsClient(port));
    const isReady = () =>
      client.query(readyName, { answersMin: 1 }).then(
        () => true,
        () => false,
      );
    for (let attempt = 0; attempt < startAttemptsMax && !(await isReady()); attempt++) await delay(100);
    return { scale, client, pids: [child.pid ?? 0], receivedBytes: () => client.receivedBytes };
  };
  const replay = await startReplay(resources, { protocol: "dns", upstreamPort: ports.ours });
  const client = resources.use(new DnsClient(replay.port));
  return {
    bare: { replay, side: { scale, client, pids: [replay.pid], receivedBytes: () => client.receivedBytes } },
    ours: await start(ports.ours, [process.execPath, "--max-semi-space-size=4", "dns-server.js", "dns.json"]),
    peer: await start(ports.peer, ["coredns"]),
  };
}

async function createServices(api: ApiClient, scale: Scale): Promise<Pick<DnsConfig, "services" | "slices">> {
  await createNamespace(api, namespace);
  await createMany(api, pathOf("services"), 30 * scale, (index) => service(`app-${index}`));
  const ports = [{ name: "http", port: 80 }];
  await createMany(api, pathOf("services"), 1, () => ({
    metadata: { name: "db" },
    spec: { clusterIP: "None", ports },
  }));
  await createMany(api, pathOf("endpointslices"), 1, () => ({
    metadata: { name: "db", labels: { "kubernetes.io/service-name": "db" } },
    addressType: "IPv4",
    ports,
    endpoints: Array.from({ length: 2 * scale }, (_, at) => ({
      addresses: [`10.244.0.${at + 1}`],
      hostname: `db-${at}`,
    })),
  }));
  const list = async <T>(resource: string): Promise<T[]> =>
    (await api.send({ path: pathOf(resource) })).json<{ items: T[] }>().items;
  return { services: await list<Service>("services"), slices: await list<EndpointSlice>("endpointslices") };
}

function corefile(kubeconfig: string, upstreamPort: number): string {
  return `.:${ports.peer} {
  bind 127.0.0.1
  kubernetes cluster.local {
    kubeconfig ${kubeconfig}
  }
  forward . 127.0.0.1:${upstreamPort}
  cache 30 {
    disable success cluster.local
    disable denial cluster.local
  }
  loadbalance
}
`;
}

/** It has an address for every name. @returns its port */
async function startUpstream(resources: AsyncDisposableStack): Promise<number> {
  const socket = resources.use(createSocket("udp4"));
  socket.on("message", (query, { port, address }) => {
    const response = Buffer.concat([query.subarray(0, query.indexOf(0, 12) + 5), upstreamAnswer]);
    response.set([0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0], 2);
    socket.send(response, port, address);
  });
  await once(socket.bind(0, "127.0.0.1"), "listening");
  return socket.address().port;
}
