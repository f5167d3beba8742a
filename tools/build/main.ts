// The nx `build` target: dist/ as it is packed. With --incremental it only updates the JavaScript in place.
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { bundle } from "./bundle.ts";
import { recordBuild } from "./freshness.js";

const top = join(import.meta.dirname, "../..");
const incremental = process.argv.includes("--incremental");
const startedAtMs = Date.now();

if (!incremental) rmSync(join(top, "dist"), { recursive: true, force: true });
const inputs = await bundle(top);
if (!incremental) {
  const { writeDeclarations, writeLicenses } = await import("./package-files.ts");
  writeDeclarations(top);
  writeLicenses(top, inputs);
}
const sources = inputs.filter((file) => /^(libs|apps|tools)\//.test(file));
const tools = readdirSync(import.meta.dirname).map((name) => `tools/build/${name}`);
recordBuild([...sources, ...tools, "package-lock.json"], startedAtMs);
