// `npm run test:programs [NAME...]`: builds or installs what the long tests need from other projects.
import { resolve } from "node:path";
import { messageOf } from "@triarch/base";
import { programsFolder } from "@triarch/test-support";
import { install } from "./install.ts";
import { pins } from "./pins.ts";

const names = process.argv.slice(2);
const unknown = names.filter((name) => !Object.hasOwn(pins, name));
if (unknown.length > 0) {
  console.error(`error: there is no ${unknown.join(", ")}. Choose from: ${Object.keys(pins).join(", ")}`);
  process.exit(2);
}

const folder = resolve(programsFolder());
console.log(`installing into ${folder}`);
for (const [name, source] of Object.entries(pins)) {
  if (names.length > 0 && !names.includes(name)) continue;
  const startedAt = performance.now();
  try {
    const result = await install(folder, name, source);
    console.log(`${name}: ${result} (${Math.round((performance.now() - startedAt) / 1000)} s)`);
  } catch (error) {
    console.error(`${name}: ${messageOf(error)}`);
    process.exitCode = 1;
  }
}
