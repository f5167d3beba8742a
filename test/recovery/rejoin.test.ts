// A server returns to a cluster whose members, CAs or encryption keys have changed without it.
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";

const timeout = 500_000;
const newKey = (name: string) => ({ name, secret: randomBytes(32).toString("base64") });

/** @returns the flag that names the file */
async function encryption({ folder }: TestHost, ...keys: ReturnType<typeof newKey>[]): Promise<string> {
  const file = join(folder, `${keys.map(({ name }) => name).join("-")}.json`);
  const resources = [{ resources: ["secrets"], providers: [{ aescbc: { keys } }] }];
  await writeFile(
    file,
    JSON.stringify({ apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources }),
  );
  return `--encryption-provider-config=${file}`;
}

t.setTimeout(timeout);
t.test("a server returns", { timeout, skip: await needsKubectl() }, async (t) => {
  const create = (n: number): Promise<TestHost> => TestHost.create({ name: `s${n}`, address: `127.0.79.${n}` });
  const [s1, s2] = await Promise.all([create(1), create(2)]);
  t.teardown(() => Promise.all([s1.destroy(), s2.destroy()]));
  const original = newKey("original");
  const withToken = async () => [
    "--join",
    s1.address,
    "--token",
    await s1.triarch("token", "create", "--role", "server"),
  ];
  const readsNewSecret = async (name: string, message: string): Promise<void> => {
    await s1.kubectl("create", "secret", "generic", name);
    t.equal(await s2.kubectl("get", "secret", name, "-o", "name"), `secret/${name}`, message);
  };
  const remove = async (): Promise<void> => {
    await s2.stop();
    await s1.triarch("member", "remove", "s2");
  };
  const restore = async (...flags: string[]): Promise<void> => {
    await Promise.all([s1.stop(), s2.stop()]);
    await s1.triarch("snapshot", "restore", "saved.db", ...flags);
    await s1.start("server");
  };
  const namesTheCas = async (...flags: string[]): Promise<void> => {
    await t.resolves(s2.launch("server", ...flags).waitForOutput(/other CAs.*--token TOKEN/, patienceMs));
    await s2.stop();
  };
  await s1.start("server", "--cluster-init", ...s1.onLoopback, await encryption(s1, original));
  await s2.start("server", "--standby", ...(await withToken()), ...s2.onLoopback);
  await s1.triarch("snapshot", "save", "saved.db");

  await remove();
  await s2.start("server", "--rejoin", "--token", `triarch1:${"0".repeat(64)}:abcdef.0123456789abcdef`);
  await readsNewSecret("a", "a removed standby needs one --rejoin, and ignores a stale token");

  await remove();
  await s1.triarch("certs", "rotate-ca", "etcd-ca");
  await namesTheCas("--rejoin");
  await s1.triarch("certs", "rotate-ca");
  t.match(await s2.try("server", "--rejoin"), { exitCode: 1, stderr: /other CAs[^]*--token TOKEN/ });
  await s2.start("server", "--rejoin", ...(await withToken()));
  await readsNewSecret("b", "a token gets it the CAs that it has missed");

  await restore(await encryption(s1, newKey("second"), original));
  await s2.start("server", "--rejoin");
  await readsNewSecret("c", "--rejoin takes the keys of a restored cluster");

  await s1.triarch("member", "promote", "s2");
  await restore(await encryption(s1, newKey("third"), original));
  await s2.start("server");
  await readsNewSecret("d", "and so does a server that rejoins by itself");

  await restore("--new-credentials");
  await namesTheCas();
  await s2.start("server", "--rejoin", ...(await withToken()));
  await readsNewSecret("e", "a token also follows a restore with new credentials");
});
