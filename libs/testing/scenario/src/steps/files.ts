// Single files that an operator saves, and from which another machine must get every write of the earlier rounds.
import { withCopy } from "../checks/copy.ts";
import { checkRejected } from "../checks/input.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand } from "../violation.ts";
import { readWrites } from "../workload/writer.ts";
import { command } from "./step-kind.ts";

const sealingKey = "5e".repeat(32);
const otherKey = "0f".repeat(32);

export const files = {
  bundle: command({
    choices: {},
    uses: ["backups"],
    async run(_parameters, { site, operate }) {
      const { server } = site;
      const folder = site.newName("bundle");
      const [file, key] = [`${folder}/cluster.tar.age`, `${folder}/key`];
      await server.machine.write(`${folder}/note`, "");
      await server.query("snapshot", "keygen", key);
      await operate(server, "snapshot", "save", file, "--bundle", "--compress", `--key-file=${key}`);
      await restoreElsewhere(site, { server, folder, source: [file, `--key-file=${key}`] }, async () => undefined);
    },
  }),

  /** As for a cluster of kubeadm. The copy's only store is then checked by `repair`. */
  import: command({
    choices: { sealed: [false, true] },
    uses: ["backups"],
    async run({ sealed }, { site, operate }) {
      const { server } = site;
      const folder = site.newName("import");
      const [file, key, encryption] = [`${folder}/etcd.db`, `${folder}/key`, `${folder}/encryption.json`];
      const keyFlags = sealed ? [`--key-file=${key}`] : [];
      await server.machine.write(key, sealingKey);
      await operate(server, "snapshot", "save", file, ...keyFlags);
      if (site.topology.backups === "bucket") await saveToBucket(site, server, `${folder}.db`, keyFlags);
      if (sealed) {
        await server.machine.write(`${key}.other`, otherKey);
        await checkRejected(server, ["snapshot", "status", file, `--key-file=${key}.other`]);
      }
      await server.machine.write(encryption, await server.query("secrets-encryption", "export"));
      await server.machine.copyTo("data/pki", server.machine, `${folder}/pki`);
      const source = [file, ...keyFlags, `--pki-dir=${folder}/pki`, `--encryption-provider-config=${encryption}`];
      await restoreElsewhere(site, { server, folder, source: [...source, "--runtime=hollow"] }, async (copy) => {
        await copy.stop();
        await copy.triarch("repair", "--yes");
        await copy.start();
      });
    },
  }),
};

async function saveToBucket({ world }: Site, server: Host, name: string, keyFlags: readonly string[]): Promise<void> {
  const args = [`${world.bucket.url}-manual/${name}`, ...keyFlags, ...world.bucket.flags];
  await server.triarch("snapshot", "save", ...args);
  await server.triarch("snapshot", "status", ...args);
}

function restoreElsewhere(
  site: Site,
  { server, folder, source }: { readonly server: Host; readonly folder: string; readonly source: string[] },
  prepare: (copy: Host) => Promise<void>,
): Promise<void> {
  const fetch = async ({ machine }: Host): Promise<string[]> => {
    await server.machine.copyTo(folder, machine, folder);
    return source;
  };
  const { names: earlier = [] } = site.model.checkpoints.at(-1) ?? {};
  return withCopy(site, fetch, async (copy) => {
    await prepare(copy);
    const found = await readWrites(copy);
    const lost = [...earlier].filter((name) => !found.has(name));
    demand(lost.length === 0, "status is true", `${folder} lacks ${lost.join(", ")}`);
  });
}
