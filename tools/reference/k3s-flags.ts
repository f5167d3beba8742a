// Rewrites the sections of docs/reference/k3s-flags.md, and the table of defaults in moves.md.
// Run: node tools/reference/k3s-flags.ts
import { readFileSync, writeFileSync } from "node:fs";
import { k3sFlagsReference, oldBehavioursReference } from "@triarch/migration";

const page = new URL("../../docs/reference/k3s-flags.md", import.meta.url);
const [introduction] = readFileSync(page, "utf8").split(/^(?=## )/m);
writeFileSync(page, `${introduction}${k3sFlagsReference()}\n`);

const moves = new URL("../../docs/reference/moves.md", import.meta.url);
writeFileSync(moves, readFileSync(moves, "utf8").replace(/^\| Subject \| k3s .*(\n\|.*)*/m, oldBehavioursReference));
