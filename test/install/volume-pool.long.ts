// A pool on Debian's own kernel, which has XFS quotas, through a real power cut.
import { join } from "node:path";
import { build } from "esbuild";
import t from "tap";
import { expectedOfQuotas } from "../../libs/node/volumes/test/support/quota-trial.ts";
import { Guest, needsGuest, patienceMs } from "./guest.ts";

const skip = await needsGuest();
t.setTimeout(2 * patienceMs);

t.test(
  "sizes are enforced, and synced data and points survive a power cut",
  { skip, timeout: 2 * patienceMs },
  async (t) => {
    const guest = await Guest.create(29_870, { hasRuntimes: false });
    t.teardown(() => guest.destroy());
    const outfile = join(guest.folder, "pool.mjs");
    const entryPoints = [join(import.meta.dirname, "guest-pool.ts")];
    const banner = {
      js: 'const require = process.getBuiltinModule("module").createRequire(import.meta.url), __dirname = "/";',
    };
    await build({
      entryPoints,
      outfile,
      banner,
      bundle: true,
      platform: "node",
      format: "esm",
      external: ["*.node"],
      logLevel: "error",
    });
    await guest.boot();
    await guest.copyIn(process.execPath, "/usr/local/bin/node");
    await guest.copyIn(outfile, "/root/pool.mjs");
    const program = "node /root/pool.mjs /srv/node";
    const sizes = [
      ["full", 8, 8, 0],
      ["written", 16, 12, 4],
    ];
    t.same(JSON.parse(await guest.run(`sync; ${program}`)), { sizes, quotas: expectedOfQuotas });
    t.equal(await guest.run("losetup -nO DIO"), "1", "its loop device uses direct I/O");

    const digests = "cd /srv/node/local-path; md5sum limited/d/first .pool/volumes/*/points/*/data/d/first";
    const before = await guest.run(
      `dd if=/dev/urandom of=/srv/node/local-path/limited/d/first bs=8k count=9 conv=fsync,notrunc; ${digests}`,
    );
    await guest.cutPower();
    await guest.boot();
    t.same(JSON.parse(await guest.run(program)), { sizes });
    t.equal(await guest.run(digests), before);
  },
);
