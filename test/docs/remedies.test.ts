// Every problem of `triarch status` and every alert names a section of the manual that exists.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { parse } from "yaml";
import { removalCommand } from "../../libs/ops/admin/src/cluster/removal.ts";
import { runbookSections } from "../../libs/ops/admin/src/status/runbook.ts";

interface AlertRule {
  readonly alert: string;
  readonly annotations?: { readonly runbook?: string };
}

const top = join(import.meta.dirname, "..", "..");

function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

/** @param section such as `docs/guides/upgrades.md#maintenance` */
function sectionExists(section = ""): boolean {
  const [page = "", anchor] = section.split("#");
  if (anchor === undefined || !existsSync(join(top, page))) return false;
  const prose = readFileSync(join(top, page), "utf8").replace(/^```[^]*?^```/gm, "");
  return [...prose.matchAll(/^#+ (.+)$/gm)].some(([, heading = ""]) => anchorOf(heading) === anchor);
}

t.test("a missing page, heading or annotation is found", async (t) => {
  const sections = ["README.md#limits", "README.md#absent", "absent.md#limits", "README.md", undefined];
  t.same(sections.map(sectionExists), [true, false, false, false, false]);
});

t.test("every problem of status has its section", async (t) => {
  for (const [code, section] of Object.entries(runbookSections)) t.ok(sectionExists(section), `${code}: ${section}`);
});

t.test("the section of a lost host has the command that status advises", async (t) => {
  const page = readFileSync(join(top, "docs/guides/troubleshooting.md"), "utf8");
  const textOf = (section: string) =>
    page.split(/^## /m).find((text) => section.endsWith(`#${anchorOf(text.split("\n", 1).join())}`));
  const [ofServer, ofAgent] = [removalCommand("NAME", new Set(["NAME"])), removalCommand("NAME", new Set())];
  for (const code of ["member", "standbyDown", "nodeNotReady"] as const)
    t.match(textOf(runbookSections[code]), ofServer, code);
  t.match(textOf(runbookSections.nodeNotReady), ofAgent);
});

t.test("every alert has its section", async (t) => {
  const file = readFileSync(join(top, "deploy/monitoring/alerts.yaml"), "utf8");
  const rules = (parse(file) as { groups: { rules: AlertRule[] }[] }).groups.flatMap((group) => group.rules);
  t.ok(rules.length > 0);
  for (const { alert, annotations } of rules)
    t.ok(sectionExists(annotations?.runbook), `${alert}: ${annotations?.runbook}`);
});
