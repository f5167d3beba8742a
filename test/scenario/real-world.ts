// The world of real processes. This process is the gateway of the machines' subnet, so it needs namespaces of its own.
import { mkdir } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { assert, systemClock, systemTimers } from "@triarch/base";
import { runCommand } from "@triarch/machine";
import type { Request, Response, World } from "@triarch/scenario";
import { portsServing } from "../hosts/port-access.ts";
import { Packages } from "./packages.ts";
import { startBucket } from "./real-bucket.ts";
import { bridge, gateway, RealMachine, subnet } from "./real-machine.ts";
import { serveProvider } from "./real-provider.ts";

const firstAddress = 11;
const lastAddress = 254;

export async function createRealWorld(folder: string, logsFolder: string): Promise<World & AsyncDisposable> {
  assert(Object.keys(networkInterfaces()).length === 0, "the world has a new network namespace");
  // Without an address of its own, a bridge changes it whenever a machine comes or goes.
  const network = `ip link set lo up; ip link add ${bridge} address 02:00:00:00:00:01 type bridge
    ip address add ${gateway}/24 dev ${bridge}; ip link set ${bridge} up`;
  await runCommand("sh", ["-ec", network]);
  const home = join(folder, "home");
  await mkdir(home);
  const providersDir = join(folder, "providers");
  const packages = new Packages(join(folder, "packages"));
  const [bucket] = await Promise.all([startBucket(join(folder, "bucket")), packages.prefixOf("current")]);
  const machines: RealMachine[] = [];
  let nextAddress = firstAddress;
  return {
    clock: systemClock,
    timers: systemTimers,
    home,
    virtualIp: `${subnet}.10`,
    providersDir,
    bucket,
    request,
    portsServing,
    serveProvider: (respond) => serveProvider(providersDir, respond),
    async addMachine(name, version) {
      assert(nextAddress <= lastAddress, "the subnet has an unused address");
      const address = `${subnet}.${nextAddress++}`;
      const machine = await RealMachine.create({
        name,
        address,
        home,
        packages,
        folder: join(folder, name),
        logsFolder: join(logsFolder, name),
      });
      machines.push(machine);
      await machine.install(version);
      return machine;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(machines.map((machine) => machine.destroy()));
    },
  };
}

async function request({ method, url, body, credentials, timeoutMs }: Request): Promise<Response> {
  const { token, certificates: [certificate] = [] } = credentials;
  const options = {
    method,
    agent: false,
    rejectUnauthorized: false,
    cert: certificate?.certificatePem,
    key: certificate?.keyPem,
    signal: AbortSignal.timeout(timeoutMs),
    headers: {
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    },
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    httpsRequest(url, options, resolve).on("error", reject).end(JSON.stringify(body));
  });
  return { statusCode: response.statusCode ?? 0, text: await text(response) };
}
