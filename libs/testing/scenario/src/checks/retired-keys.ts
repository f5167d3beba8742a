// Promise 8, for recovery keys: one that was replaced opens nothing that is written afterwards.
import { fetchBackups, readClaim } from "../site/backups.ts";
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";

const archivedSeconds = 60;

export async function checkRetiredKeys(site: Site): Promise<void> {
  const { retiredKeys } = site.model;
  if (retiredKeys.length === 0) return;
  const name = site.newName("after-replacement-");
  const value = btoa(`the value of ${name}`);
  await site.time.until(archivedSeconds, () =>
    site.server.ensure("/api/v1/namespaces/default/secrets", { metadata: { name }, data: { value } }),
  );
  const { server } = site;
  // This command uses no key of the data directory.
  const get = ["secret", name, "--namespace=default", "--latest", "-o", "json"];
  const source = await site.time.within(archivedSeconds, "status is true", async () => {
    const fetched = await fetchBackups(site, server, await readClaim(site));
    expect((await server.query("snapshot", "get", ...fetched, ...get)).includes(value), `the backups lack ${name}`);
    return fetched.filter((arg) => !arg.startsWith("--key-file="));
  });
  for (const [index, key] of retiredKeys.entries()) {
    await server.machine.write("retired.key", key);
    const { stdout } = await server.attempt(["snapshot", "get", ...source, ...get, "--key-file=retired.key"]);
    demand(
      !stdout.includes(value),
      "revocation is final",
      `replaced recovery key ${index + 1} reads the Secret ${name}`,
    );
  }
}
