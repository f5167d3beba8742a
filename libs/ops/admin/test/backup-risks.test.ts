import t from "tap";
import { backupRisks } from "../src/status/backup-risks.ts";

const schedule = { intervalMs: 3_600_000, directory: "/backups", keepCount: 24 };

function remedyFor(leader: object | undefined): string | undefined {
  const records = { leader, destinations: [] } as unknown as Parameters<typeof backupRisks>[1];
  const risks = backupRisks(schedule, records, { preparesForLoss: true });
  return risks.find(({ code }) => code === "recoveryKeyNotExported")?.remedy;
}

t.test("the remedy for a recovery key names the upgrade only while the servers report no key", async (t) => {
  const remedy = "run `triarch recovery-key export FILE`, and keep that file off the servers";
  const afterUpgrade = `${remedy}; servers of 0.3.0 need \`triarch upgrade\` first`;
  t.equal(remedyFor(undefined), afterUpgrade);
  t.equal(remedyFor({}), afterUpgrade);
  t.equal(remedyFor({ recoveryKey: { isExported: false } }), remedy);
  t.equal(remedyFor({ recoveryKey: { isExported: true } }), undefined);
});
