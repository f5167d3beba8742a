import t from "tap";
import { recipientsLine, recipientsOfBackups, replacedKeyRisks } from "../src/backup-state/recipients.ts";
import { backupRisks } from "../src/backup-state/risks.ts";

const schedule = { intervalMs: 3_600_000, directory: "/backups", keepCount: 24 };

function remedyFor(leader: object | undefined): string | undefined {
  const records = { leader, destinations: [] } as unknown as Parameters<typeof backupRisks>[1];
  const risks = backupRisks(schedule, records, { preparesForLoss: true });
  return risks.find(({ code }) => code === "recoveryKeyNotExported")?.remedy;
}

t.test("a recovery key is a risk until it is exported", async (t) => {
  const remedy = "run `triarch recovery-key export FILE`, and keep that file off the servers";
  t.equal(remedyFor(undefined), remedy);
  t.equal(remedyFor({ recoveryKey: { isExported: false } }), remedy);
  t.equal(remedyFor({ recoveryKey: { isExported: true } }), undefined);
});

t.test("every key that opens new backups is named, and one that may have been replaced is a risk", async (t) => {
  const recoveryKey = { recipient: "new", isExported: true, isOnServers: false };
  const encrypted = { ...schedule, recipients: ["own", "new", "former"] };
  const messages = (...args: Parameters<typeof replacedKeyRisks>) =>
    replacedKeyRisks(...args).map(({ message }) => message);
  t.same(recipientsOfBackups(encrypted, recoveryKey), ["own", "new", "former"]);
  t.match(messages(encrypted, recoveryKey), ["encrypted for former, which may be a replaced recovery key"]);
  const known = { ...recoveryKey, retired: ["former"] };
  const recipients = recipientsOfBackups(encrypted, known);
  t.equal(
    recipientsLine({ schedule: encrypted, recipients, leader: { recoveryKey } }),
    "new backups open with: own, new (the recovery key)",
  );
  t.same(messages(encrypted, { ...known, isSecretsKeyExposed: true }), []);
  t.match(messages(schedule, { ...known, isSecretsKeyExposed: true }), ["can still read new Secrets"]);
});
