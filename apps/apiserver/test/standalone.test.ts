// The program on a real one-member store: acknowledged writes survive a kill, a stop is clean, a directory has one owner.
import { spawn, type ChildProcess } from "node:child_process";
import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import t from "tap";
import { Agent, request } from "undici";
import { loadKubeconfig } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { freePort, waitFor } from "@triarch/test-support";
import { standaloneFiles } from "../src/main.ts";
import { configMap, token } from "./support/fixtures.ts";
import { runMain } from "./support/run-main.ts";

const program = fileURLToPath(new URL("../src/main.ts", import.meta.url));
const folder = await mkdtemp(join(tmpdir(), "standalone-"));
const running = new Set<ChildProcess>();
t.teardown(async () => {
  for (const child of running) child.kill("SIGKILL");
  await rm(folder, { recursive: true, force: true });
});

interface Process {
  readonly child: ChildProcess;
  readonly exited: Promise<number | null>;
  stderr(): string;
}

const flagsFor = (port: number): string[] => [
  "--standalone",
  "--port",
  String(port),
  "--data-dir",
  folder,
  "--log-level",
  "warn",
];

function start(port: number, ...more: readonly string[]): Process {
  const args = [program, ...flagsFor(port), ...more];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "ignore", "pipe"] });
  running.add(child);
  let stderr = "";
  child.stderr?.setEncoding("utf8").on("data", (chunk: string) => {
    stderr += chunk;
  });
  const exited = new Promise<number | null>((resolve) =>
    child.once("exit", (code) => {
      running.delete(child);
      resolve(code);
    }),
  );
  return { child, exited, stderr: () => stderr };
}

const maps = "/api/v1/namespaces/default/configmaps";
const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };

async function ready(url: string, dispatcher?: Agent): Promise<void> {
  await waitFor(
    async () => {
      const response = await request(`${url}/readyz`, dispatcher === undefined ? {} : { dispatcher }).catch(
        () => undefined,
      );
      await response?.body.dump();
      return response?.statusCode === 200;
    },
    { what: `${url} is ready` },
  );
}

t.test("acknowledged writes survive a kill", async (t) => {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const first = start(port, "--plain-http", "--token", token);
  await ready(url);
  const acknowledged: string[] = [];
  const writer = (async () => {
    for (let i = 0; ; i++) {
      const name = `c${i}`;
      const response = await request(url + maps, {
        method: "POST",
        headers,
        body: JSON.stringify(configMap(name)),
      }).catch(() => undefined);
      await response?.body.dump();
      if (response?.statusCode !== 201) return;
      acknowledged.push(name);
    }
  })();
  await waitFor(() => acknowledged.length > 20, { what: "some writes" });
  first.child.kill("SIGKILL");
  await Promise.all([first.exited, writer]);

  const second = start(port, "--plain-http", "--token", token);
  await ready(url);
  const list = (await (await request(url + maps, { headers })).body.json()) as {
    readonly items: readonly { readonly metadata: { readonly name: string } }[];
  };
  const found = new Set(list.items.map((item) => item.metadata.name));
  t.same(
    acknowledged.filter((name) => !found.has(name)),
    [],
  );

  const intruder = runMain([...flagsFor(await freePort()), "--plain-http"]);
  t.equal(await intruder.exited, 1);
  t.match(intruder.stderr(), /another process has the database open/);
  second.child.kill("SIGTERM");
  t.equal(await second.exited, 0, "a stop is clean");
  t.equal(second.stderr(), "", "and has nothing to complain about");
});

t.test("with TLS of its own: the administrator's certificate and kubeconfig are in the data directory", async (t) => {
  const port = await freePort();
  const url = `https://127.0.0.1:${port}`;
  const server = runMain(flagsFor(port));
  t.teardown(() => server.signal("SIGTERM"));
  const files = standaloneFiles(folder);
  const read = () => Promise.all([files.ca, files.adminCert, files.adminKey].map((file) => readFile(file, "utf8")));
  await waitFor(() => read().then(Boolean, () => false), { what: "certificates" });
  const [ca, cert, key] = await read();
  const dispatcher = new Agent({ connect: { ca: ca ?? "", cert: cert ?? "", key: key ?? "" } });
  t.teardown(() => dispatcher.destroy());
  await ready(url, dispatcher);
  const response = await request(`${url}/api/v1/namespaces/default`, { dispatcher });
  t.match(await response.body.json(), { metadata: { name: "default" } });
  server.signal("SIGTERM");
  t.equal(await server.exited, 0);

  const kubeconfig = join(folder, "kubeconfig");
  t.hasStrict(await loadKubeconfig(kubeconfig, { platform }), {
    servers: [url],
    caPem: ca,
    clientCertificatePem: cert,
    clientKeyPem: key,
  });
  t.equal((await stat(kubeconfig)).mode & 0o777, 0o600);

  await writeFile(kubeconfig, "the user's own");
  const again = runMain(flagsFor(port));
  t.teardown(() => again.signal("SIGTERM"));
  await ready(url, dispatcher);
  again.signal("SIGTERM");
  t.equal(await again.exited, 0);
  t.equal(await readFile(kubeconfig, "utf8"), "the user's own");
});
