// What the holder of an agent token, a removed host and an anonymous client cannot do; and the restart of a hung component.
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import t from "tap";
import type { SignResponse } from "@triarch/cluster-api";
import { createCsr } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { HttpFailure, requestJson } from "@triarch/supervisor";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const timeout = 300_000;
const skip = await needsKubectl();
t.setTimeout(timeout);

const statusOf = (request: Promise<unknown>): Promise<number> =>
  request.then(
    () => 200,
    (error: unknown) => (error instanceof HttpFailure ? error.statusCode : Promise.reject(error as Error)),
  );

/** When it sees a Node deleted, the API server closes that host's connections once, including one that is new. */
const despiteOneCut = (request: () => Promise<number>): Promise<number> =>
  request().catch((error: NodeJS.ErrnoException) =>
    error.code === "ECONNRESET" || error.code === "EPIPE" ? request() : Promise.reject(error),
  );

t.test("a server with a worker", { timeout, skip }, async (t) => {
  const server = await TestHost.create({ name: "s1", address: "127.0.69.1" });
  const agent = await TestHost.create({ name: "a1", address: "127.0.69.2" });
  t.teardown(() => Promise.all([server.destroy(), agent.destroy()]));
  await server.start("server", "--cluster-init", "--worker", "--tls-san=*.k8s.test", ...server.onLoopback);
  const kubeletOf = async () => (await server.status()).processes.find(({ name }) => name === "kubelet");
  const hungPid = (await kubeletOf())?.pid ?? NaN;
  process.kill(hungPid, "SIGSTOP"); // The last test sees it restarted.

  const ca = await readFile(join(server.dataDir, "pki/ca.crt"), "utf8");
  const newToken = () => server.triarch("token", "create", "--role", "agent");
  const token = await newToken();
  const { csrPem, keyPem } = await createCsr({ commonName: "ignored" });

  /** A host that speaks the join protocol by hand. */
  function host(name: string, address: string, secret = `${name}@${address}`.padEnd(32, "s")) {
    const call = <T>(action: string, given = token) => {
      const body = { name, address, secret, role: "agent", token: given.split(":")[2], csrs: [csrPem, csrPem, csrPem] };
      return requestJson<T>(`https://${server.address}:6444/v1/${action}`, { ca, body }, { platform });
    };
    let certificates: readonly string[] = [];
    const api = (identity: 1 | 2, path: string, options: object = {}) => {
      const credentials = { ca, cert: certificates[identity] ?? "", key: keyPem };
      return statusOf(
        requestJson(`https://${server.address}:6443/api/v1/${path}`, { ...credentials, ...options }, { platform }),
      );
    };
    const register = (spec = {}) => api(1, "nodes", { body: { metadata: { name }, spec } });
    return {
      try: (action: string, given?: string) => statusOf(call(action, given)),
      register,
      reads: async () => [await api(1, "services"), await api(2, "services")],
      afterRemoval: async () => [
        await despiteOneCut(register),
        await despiteOneCut(() => api(1, "services")),
        await despiteOneCut(() => api(2, "services")),
      ],
      certify: async (given?: string) => {
        await call("join", given);
        ({ certificates } = await call<SignResponse>("sign"));
      },
    };
  }

  await t.test("no spelling of the API's names is admitted, and an address only once", async (t) => {
    t.equal(await host("n", `::ffff:${server.address}`).try("join"), 409);
    t.equal(await host("n", "::ffff:10.96.0.1").try("join"), 409);
    t.equal(await host("api.k8s.test", "127.0.69.9").try("join"), 409);
    const statuses = await Promise.all([1, 2, 3, 4, 5, 6].map((n) => host(`n${n}`, "127.0.69.9").try("join")));
    t.strictSame(statuses.sort(), [200, 409, 409, 409, 409, 409]);
  });

  await t.test("deleting the Node ends a host's access, also before it has confirmed its join", async (t) => {
    for (const [name, address, confirms] of [
      ["confirmed", "127.0.69.10", true],
      ["unconfirmed", "127.0.69.11", false],
    ] as const) {
      const first = host(name, address);
      await first.certify();
      t.equal(await first.register({ podCIDR: "10.244.0.0/25" }), 403, "it cannot choose its pod range");
      t.equal(await first.register(), 200);
      if (confirms) t.equal(await first.try("finish"), 200);
      t.strictSame(await first.reads(), [200, 200]);
      await server.kubectl("delete", "node", name);
      t.strictSame(await first.afterRemoval(), [401, 401, 401], "neither certificate works");
      t.strictSame([await first.try("finish"), await first.try("sign"), await first.try("join")], [200, 401, 401]);

      const second = host(name, address, "another secret".padEnd(32, "s"));
      await second.certify();
      t.equal(await second.register(), 200, "the name and the address are free");
      t.strictSame(await first.reads(), [401, 401], "the first host cannot pose as the second");
    }
  });

  await t.test("an abort revokes the host and keeps a Node that an administrator has tainted", async (t) => {
    const [tainted, plain] = [host("tainted", "127.0.69.12"), host("plain", "127.0.69.13")];
    for (const each of [tainted, plain]) await each.certify().then(() => each.register());
    await server.kubectl("taint", "node", "tainted", "quarantine=yes:NoExecute");
    for (const each of [tainted, plain])
      t.strictSame([await each.try("abort"), ...(await each.afterRemoval())], [200, 401, 401, 401]);
    t.match(await server.kubectl("get", "node", "tainted", "-o", "json"), "quarantine");
    await t.rejects(server.kubectl("get", "node", "plain"), /NotFound/);
  });

  await t.test("a running agent stays removed until it gets a new token, which `ps` never shows", async (t) => {
    const start = (given: string) =>
      agent.launch("agent", "--join", server.address, "--token", given, ...agent.onLoopback);
    await start(token).waitForOutput(" is ready", patienceMs);
    const [pid] = await agent.pids();
    t.match(await readFile(`/proc/${pid}/cmdline`, "utf8"), "--token * --name a1");
    await agent.stop();
    const stale = token.replace(/\.\w+$/, ".0123456789abcdef");
    await t.resolves(start(stale).waitForOutput(" is ready", patienceMs), "a member needs no valid token");
    await server.kubectl("delete", "node", "a1");
    t.match((await agent.status()).problems, [/host a1 was removed from the cluster/]);
    await agent.stop();
    t.match(await agent.try("agent", "--join", server.address, "--token", token), {
      exitCode: 1,
      stderr: /was removed after it had joined with this token[^]*triarch token create/,
    });
    const config = join(agent.dataDir, "../stale.yaml");
    await writeFile(config, `join: ${server.address}\ntoken: ${stale}\n`);
    t.match(await agent.try("agent", "--config", config), {
      exitCode: 1,
      stderr: /the token is invalid[^]*triarch token create/,
    });
    await t.resolves(start(await newToken()).waitForOutput(" is ready", patienceMs));
    await agent.stop();
  });

  await t.test("a node's text cannot forge rows of `status`", async (t) => {
    const patch = { status: { nodeInfo: { containerRuntimeVersion: "x\u001b[2J\nforged   Ready" } } };
    await server.kubectl("patch", "node", "tainted", "--subresource=status", "-p", JSON.stringify(patch));
    t.match(await server.triarch("status"), "x\\u001b[2J\\u000aforged   Ready");
  });

  await t.test("idle connections from one address do not close the supervisor's port", async (t) => {
    const target = { host: server.address, port: 6444, localAddress: "127.0.69.66" };
    const sockets = Array.from({ length: 520 }, () => connect(target).on("error", () => {}));
    t.teardown(() => sockets.forEach((socket) => socket.destroy()));
    await Promise.any(sockets.map((socket) => once(socket.resume(), "close")));
    const info = requestJson(
      `https://${server.address}:6444/v1/info`,
      { ca, localAddress: "127.0.69.67" },
      { platform },
    );
    t.equal(await statusOf(info), 200);
  });

  await t.test("the supervisor restarts the kubelet that hangs, and nothing else", { timeout }, async (t) => {
    await until(
      "a new kubelet",
      patienceMs,
      async () => ((await kubeletOf())?.pid ?? hungPid) !== hungPid || undefined,
    );
    const restarted = (await server.status()).processes.filter(({ restarts }) => restarts > 0);
    t.match(restarted, [{ name: "kubelet", restarts: 1 }]);
    t.equal(restarted.length, 1);
    t.match(await readFile(join(server.dataDir, "logs/supervisor.log"), "utf8"), /kubelet exited \(killed after 3\d s/);
  });
});
