// Rewrites the table in docs/reference/host-changes.md: node tools/reference/host-changes.ts
import { readFileSync, writeFileSync } from "node:fs";
import { hostInventory, type HostItem, type Remover } from "@triarch/machine";
import { table } from "./markdown.ts";

export const hostChangesPage = new URL("../../docs/reference/host-changes.md", import.meta.url);

const kinds: readonly HostItem["kind"][] = [
  "rule",
  "route",
  "link",
  "address",
  "sysctl",
  "mount",
  "cgroup",
  "file",
  "other",
];
const commands: Record<Remover, string> = {
  "kube-proxy": "`down`",
  down: "`down`",
  "delete-data": "`down --delete-data`",
  service: "`service uninstall`",
};

export function hostChangesTable(): string {
  const items: readonly HostItem[] = Object.values(hostInventory);
  const rows = items
    .toSorted((left, right) => kinds.indexOf(left.kind) - kinds.indexOf(right.kind))
    .map(({ kind, what, repair, removal }) => [
      kind,
      what,
      typeof repair === "string" ? repair : `no loop: ${repair.instead}`,
      typeof removal === "string" ? commands[removal] : removal.instead,
    ]);
  return table(["Kind", "What", "Repaired by", "Removed by"], rows);
}

if (import.meta.main) {
  const page = readFileSync(hostChangesPage, "utf8");
  writeFileSync(
    hostChangesPage,
    page.replace(/^\| Kind \|.*\n(?:\|.*\n)*/m, () => `${hostChangesTable()}\n`),
  );
}
