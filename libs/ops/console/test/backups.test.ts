// What crosses between the page and the functions that read the backups.
import t from "tap";
import { ArchiveError } from "@triarch/backups";
import { typedPoint } from "@triarch/console-model";
import { archiveFailure, type ObjectOutcome } from "@triarch/recovery";
import { usageError } from "@triarch/reporting";
import { rethrowForPage } from "../src/cluster/backup-failure.ts";
import { fixPoint } from "../src/cluster/points.ts";
import { countBroughtBack, previewOf, resultNotesOf } from "../src/cluster/restore-outcomes.ts";

const fixed = (text: string, zone: string) =>
  fixPoint(typedPoint(text, zone), { location: "", options: { dataDir: "" } });

t.test("a typed time is read in the browser's zone, unless it has its own", async (t) => {
  const expected = { kind: "time", instant: "2026-01-07T11:38:02.000Z" };
  t.same(await fixed("2026-01-07 17:08:02", "Asia/Kolkata"), expected);
  t.same(await fixed("2026-01-07 17:23:02", "Asia/Kathmandu"), expected);
  t.same(await fixed("2026-01-07 17:08:02 +05:30", "America/Lima"), expected);
  t.same(await fixed(" 42 ", "UTC"), { kind: "revision", revision: 42 });
  await t.rejects(fixed("2025-10-26 02:30", "Europe/Berlin"), /clocks of Europe.Berlin change/);
  await t.rejects(fixed("2999-01-01 00:00", "UTC"), { message: /in the future/, remedy: /enter `latest`$/ });
});

t.test("a claim with an empty volume is never green, and no limit hides it", async (t) => {
  const plain = Array.from({ length: 600 }, (_, i): ObjectOutcome => ({ label: `${i}`, action: "missing", notes: [] }));
  const claim = (severity: "info" | "warning" | "failure"): ObjectOutcome => ({
    label: severity,
    action: "missing",
    notes: [{ severity, text: "note" }],
  });
  const claims = [claim("failure"), claim("warning"), claim("info")];
  t.match(previewOf([...plain, ...claims]), {
    missingCount: 603,
    warningCount: 2,
    rows: [{ tone: "bad", notes: ["note"] }, { tone: "warning", notes: ["note"] }, { tone: "good" }],
  });
  t.equal(resultNotesOf([...claims, ...plain]).at(-1), "failure created (dry run); note");
});

t.test("the result counts the missing objects that a controller created first", async (t) => {
  const actions = ["created", "generated", "updated", "exists", "skipped", "failed", "remark"] as const;
  t.equal(countBroughtBack(actions.map((action) => ({ label: "", action, notes: [] }))), 3);
});

t.test("a remedy that needs a flag says where to pass it", async (t) => {
  const remedyIs = (error: unknown, remedy: RegExp) =>
    t.throws(() => rethrowForPage(error), { name: "OperationError", remedy });
  remedyIs(
    archiveFailure("", new ArchiveError("needsKey", "encrypted")),
    /^when you start the console, pass --key-file/,
  );
  remedyIs(usageError("", "choose one with --history"), /^with `triarch snapshot` in a terminal, choose/);
  remedyIs(usageError("", "see `triarch snapshot list --s3-url`"), /^see /);
});
