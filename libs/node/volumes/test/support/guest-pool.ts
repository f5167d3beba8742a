// node guest-pool.js ROOT: mounts or creates the pool of a virtual machine, and prints what its quotas do.
import { existsSync } from "node:fs";
import { systemPlatform as platform } from "@triarch/platform";
import { Pool } from "../../src/index.ts";
import { tryQuotas } from "./quota-trial.ts";

const root = process.argv[2]!;
const pool = new Pool(platform, { root, reserveBytesOf: () => 2 ** 29 });
const isNew = !existsSync(`${pool.folder}.img`);
if (isNew) await pool.create();
await pool.balance();
console.log(JSON.stringify(isNew ? await tryQuotas(pool, root) : await pool.quotas?.use(`${root}/limited/`)));
