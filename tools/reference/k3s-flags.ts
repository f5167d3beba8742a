// Rewrites the tables of k3s's flags in docs/guides/coming-from-k3s.md, and the table of defaults in docs/reference/moves.md.
// Run: node tools/reference/k3s-flags.ts
import { readFileSync, writeFileSync } from "node:fs";
import { k3sFlagsReference, oldBehavioursReference } from "@triarch/migration";

const guide = new URL("../../docs/guides/coming-from-k3s.md", import.meta.url);
const [written] = readFileSync(guide, "utf8").split(/(?<=-->\n)/);
// The tables are subsections of the guide's last section.
writeFileSync(guide, `${written}\n${k3sFlagsReference().replace(/^##/gm, "###")}\n`);

const moves = new URL("../../docs/reference/moves.md", import.meta.url);
writeFileSync(moves, readFileSync(moves, "utf8").replace(/^\| Subject \| k3s .*(\n\|.*)*/m, oldBehavioursReference));
