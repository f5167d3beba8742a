// Records what a release's server and agent store: host.json, the store with encrypted rows and a host record, a bundle,
// and a restore that was killed after it had written its journal. The bundle's keys were never used outside this script.
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { TestHost } from "../hosts/test-host.ts";
import { agentShape, encryptionConfiguration, secretValue, serverShape } from "./host-fixture.ts";
import { fieldsOf, type Surface } from "./surface.ts";

const renamesMax = 20;

/** @returns the fields that commands print with `-o json` on a server */
export async function hostJsonFields(server: TestHost): Promise<Surface> {
  const surface: Surface = {};
  for (const command of ["status", "member list", "token list", "certs check", "doctor"]) {
    const { stdout } = await server.try(...command.split(" "), "-o", "json");
    surface[command] = [...new Set(fieldsOf(JSON.parse(stdout), ""))].sort();
  }
  return surface;
}

export async function recordHosts(checkout: string, out: string): Promise<Surface> {
  const program = triarchProgram(checkout);
  const folder = mkdtempSync(join(tmpdir(), "triarch-record-"));
  const server = await TestHost.create({ ...serverShape, program });
  const agent = await TestHost.create({ ...agentShape, program });
  const keep = (host: TestHost, name: string, paths: readonly string[]): void => {
    for (const path of paths) cpSync(join(host.dataDir, path), join(folder, name, path), { recursive: true });
  };
  try {
    writeFileSync(join(server.folder, "encryption.json"), encryptionConfiguration);
    await server.start(
      "server",
      "--cluster-init",
      ...server.onLoopback,
      "--encryption-provider-config=encryption.json",
    );
    const token = await server.triarch("token", "create", "--role", "agent", "--ttl", "0");
    await agent.start("agent", "--join", server.address, "--token", token, ...agent.onLoopback);
    await server.kubectl("create", "secret", "generic", "kept", `--from-literal=greeting=${secretValue}`);
    await server.triarch("snapshot", "keygen", join(folder, "bundle.key"));
    await server.triarch("snapshot", "save", join(folder, "bundle"), "--bundle", `--key-file=${folder}/bundle.key`);
    await server.triarch("snapshot", "save", "snapshot.db");
    const json = await hostJsonFields(server);
    await agent.stop();
    await server.stop();
    keep(agent, "agent", ["host.json", "pki/host.secret"]);
    keep(server, "server", ["host.json", "store"]);
    await interruptRestore(server, program);
    keep(server, "interrupted", ["host.json", "store", ".restore"]);
    mkdirSync(out, { recursive: true });
    await runCommand("tar", ["-czf", join(out, "hosts.tar.gz"), "--exclude=LOG*", "-C", folder, "."], {
      platform: systemPlatform,
    });
    return json;
  } finally {
    await Promise.all([server.destroy(), agent.destroy()]);
    rmSync(folder, { recursive: true });
  }
}

async function interruptRestore(server: TestHost, program: string): Promise<void> {
  const preload = `--import=${import.meta.resolve("../recovery/kill-at-rename.ts")}`;
  for (let renames = 1; !existsSync(join(server.dataDir, ".restore/journal.json")); renames++) {
    if (renames > renamesMax) throw new Error("the restore wrote no journal");
    const restore = [process.execPath, preload, program, "snapshot", "restore", "snapshot.db"];
    await server.run(`KILL_AFTER_RENAMES=${renames}`, ...restore);
  }
}
