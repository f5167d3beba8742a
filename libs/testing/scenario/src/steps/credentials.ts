import { lastLines, type Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";
import type { Certificate } from "../world.ts";
import { administerRemotely } from "./remote.ts";
import { command, hostRoles } from "./step-kind.ts";

const rotations = {
  ca: { args: ["certs", "rotate-ca"], read: (server: Host) => server.machine.read("data/pki/ca.key") },
  secrets: { args: ["secrets-encryption", "rotate"], read: currentSecretsKey },
  tokens: { args: ["certs", "rotate-service-account-key"], read: tokenHeader },
};

export const credentials = {
  rotate: command({
    choices: { keys: ["ca", "ca", "secrets", "tokens"] },
    weight: 4,
    async run({ keys }, { site, operate, isRepeated }) {
      const { server } = site;
      const { args, read } = rotations[keys];
      if (keys === "tokens") await site.time.until(10, () => tokenInSecret(server));
      const before = await read(server);
      await operate(server, ...args, "--timeout=2m");
      // A repeated command may only follow the end of the first one's rotation, or of one that a new recovery key began.
      const mayFollow =
        isRepeated || (keys === "secrets" && site.model.keyReplacedInRound === site.model.checkpoints.length);
      demand(mayFollow || (await read(server)) !== before, "status is true", `the rotation has not replaced the key`);
      if (keys === "secrets") await server.query("secrets-encryption", "status");
      if (keys === "tokens") await checkTokenInSecret(site, server);
    },
  }),

  "renew-certificates": command({
    choices: { host: hostRoles },
    async run({ host }, { roles, operate }) {
      await operate(roles[host], "certs", "rotate");
    },
  }),

  "delete-token": command({
    choices: { role: ["agent", "server"] },
    uses: ["revocations"],
    async run({ role }, { site, operate }) {
      const { server } = site;
      const token = await server.query("token", "create", "--role", role);
      const [, id = ""] = /(\w+)\.\w+$/.exec(token) ?? [];
      await operate(server, "token", "delete", id);
      const newHost = await site.newHost("x", role);
      await newHost.machine.write("token", token);
      const { exitCode, output } = await newHost.attempt(
        [role, "--join", site.joinAddress, "--token-file=token", "--runtime=hollow"],
        20,
      );
      await newHost.machine.destroy();
      demand(!output.includes(" is ready"), "revocation is final", "a host has joined with a deleted token");
      expect(exitCode === 1, `a join with a deleted token exited with ${exitCode}: ${lastLines(output)}`);
    },
  }),

  revoke: command({
    choices: { used: [false, true] },
    uses: ["revocations"],
    weight: 2,
    async run({ used }, { site, operate }) {
      const { server, world, model } = site;
      // A repeated step revokes the first attempt's kubeconfig too, since it has the same user.
      const user = `admin${model.checkpoints.length}`;
      const kubeconfig = await server.triarch("kubeconfig", "--user", user, "--group=system:masters");
      const holder = { certificates: [certificateIn(kubeconfig)] };
      const serving = await world.portsServing(server.machine.address, holder, ["api"]);
      try {
        if (used) await administerRemotely(site, kubeconfig);
      } finally {
        // A rotation of the CA would wait for its holder.
        await operate(server, "kubeconfig", "revoke", user);
      }
      expect(serving.length > 0, `the kubeconfig of ${user} never worked`);
      model.revoked.set(`the kubeconfig of ${user}`, holder);
    },
  }),
};

function certificateIn(kubeconfig: string): Certificate {
  const field = (name: string): string => atob(new RegExp(`client-${name}-data: (\\S+)`).exec(kubeconfig)?.[1] ?? "");
  return { certificatePem: field("certificate"), keyPem: field("key") };
}

/** The command exits with 1 while a rotation has not rewritten every Secret. */
async function currentSecretsKey(server: Host): Promise<string> {
  const { stdout, output } = await server.attempt(["secrets-encryption", "status", "-o", "json"]);
  expect(stdout !== "", `${server.name} prints no status of its keys: ${lastLines(output)}`);
  return (JSON.parse(stdout) as { currentKey: string }).currentKey;
}

/** A token that never expires, so a rotation has to sign it again. @throws Error until it has been issued */
async function tokenInSecret(server: Host): Promise<string> {
  const path = "/api/v1/namespaces/default/secrets";
  const metadata = { name: "token", annotations: { "kubernetes.io/service-account.name": "default" } };
  await server.ensure(path, { metadata, type: "kubernetes.io/service-account-token" });
  const { data } = await server.api<{ data?: { token?: string } }>("GET", `${path}/${metadata.name}`);
  expect(data?.token !== undefined, "the Secret has no token");
  return atob(data.token);
}

async function checkTokenInSecret({ world, time }: Site, server: Host): Promise<void> {
  const token = await time.until(10, () => tokenInSecret(server));
  const url = `${server.url}/apis`;
  const { statusCode } = await world.request({ method: "GET", url, credentials: { token }, timeoutMs: 10_000 });
  expect(statusCode === 200, `the token in a Secret gets ${statusCode} after the rotation`);
}

/** It has the id of the signing key. */
async function tokenHeader(server: Host): Promise<string | undefined> {
  const path = "/api/v1/namespaces/default/serviceaccounts/default/token";
  const { status } = await server.api<{ status: { token: string } }>("POST", path, { spec: {} });
  return status.token.split(".")[0];
}
