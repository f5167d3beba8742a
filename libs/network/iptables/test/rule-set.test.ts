// Real iptables. The file runs itself again in a new network namespace.
import { spawnSync } from "node:child_process";
import { IptablesError, readChains, removeRules, RuleSet, type Section } from "@triarch/iptables";
import { hasCommand, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const able = process.getuid?.() === 0 && (await hasCommand("iptables-restore", { platform }));
if (able && process.argv[2] !== "isolated") {
  process.exit(
    spawnSync("unshare", ["--net", process.execPath, import.meta.filename, "isolated"], { stdio: "inherit" }).status ??
      1,
  );
}
const { default: t } = await import("tap");

const owns = (chain: string): boolean => chain.startsWith("OURS");
const section = (name: string, target: string): Section => ({
  filter: { chains: [], rules: [`-A OURS -j OURS-${name}`, `-A OURS-${name} -j ${target}`] },
});

t.setTimeout(240_000);
for (const [family, program] of [
  ["IPv4", "iptables"],
  ["IPv6", "ip6tables"],
] as const) {
  t.test(family, { skip: !able && "needs root and iptables", timeout: 120_000 }, async (t) => {
    const iptables = (command: string) => runCommand(program, ["-w", ...command.split(" ")], { platform });
    const kernel = async () => Object.fromEntries(await readChains("filter", family));
    const start = (): RuleSet => {
      const rules = new RuleSet({ family, owns, jumps: [{ table: "filter", chain: "FORWARD", rule: "-j OURS" }] });
      for (const name of ["B", "A"]) rules.set(name, section(name, "DROP"));
      return rules;
    };
    for (const command of ["-N THEIRS", "-A FORWARD -j THEIRS"]) await iptables(command);
    const original = await kernel();
    await iptables("-N OURS-STALE");
    const rules = start();
    await rules.commit();
    const applied = await kernel();
    t.same(applied, {
      ...original,
      FORWARD: ["-A FORWARD -j OURS", "-A FORWARD -j THEIRS"],
      OURS: ["-A OURS -j OURS-A", "-A OURS -j OURS-B"],
      "OURS-A": ["-A OURS-A -j DROP"],
      "OURS-B": ["-A OURS-B -j DROP"],
    });
    t.equal(await start().commit(), 0, "a restart writes nothing");

    for (const damage of ["-R OURS-A 1 -j ACCEPT", "-F OURS", "-D FORWARD 1"]) {
      t.equal(await rules.repair(), 0);
      await iptables(damage);
      await rules.repair();
      t.same(await kernel(), applied, `repairs ${damage}`);
    }

    await iptables("-F OURS-A");
    await rules.repair();
    await iptables("-R OURS-A 1 -j ACCEPT");
    await rules.repair();
    t.same(await kernel(), applied, "repairs a change between a write and its first reading");
    rules.set("A", section("A", "REJECT"));
    await rules.commit();
    await rules.repair();
    t.same([await rules.repair(), await rules.repair()], [0, 0], "a rule that the kernel rewords settles");

    rules.set("A", section("A", "ACCEPT"));
    t.equal(await rules.commit(), 4, "one changed chain takes four lines");
    rules.set("A", section("A", "DROP"));
    rules.set("C", section("C", "MISSING"));
    await t.rejects(rules.commit(), IptablesError);
    rules.set("C", {});
    await rules.commit();
    t.same(await kernel(), applied, "a change in a rejected commit is not lost");

    const rejected: string[] = [];
    const optional = (name: string, target: string, instead: Section = {}): void =>
      rules.set(name, section(name, target), { section: instead, onRejected: () => rejected.push(name) });
    optional("D", "DROP");
    optional("E", "DROP -p tcp --dport 70000");
    optional("F", "OURS-A");
    // Only the kernel knows that this target is not for this table.
    optional("G", "MASQUERADE", section("G", "DROP"));
    await rules.commit();
    t.same(rejected, ["E", "G"], "rejected sections are found");
    const { OURS: jumps, "OURS-G": replaced } = await kernel();
    t.same(
      jumps,
      [..."ABDFG"].map((name) => `-A OURS -j OURS-${name}`),
      "and do not block others",
    );
    t.same(replaced, ["-A OURS-G -j DROP"], "a fallback takes the place of its section");
    for (const name of "DEFG") rules.set(name, {});

    const names = Array.from({ length: 600 }, (_, i) => `N${i}`);
    for (const name of names) rules.set(name, section(name, "DROP"));
    await rules.commit();
    t.equal((await kernel())["OURS"]?.length, 602, "a large commit");
    await removeRules(owns, family);
    t.same(await kernel(), original);
  });
}

const hasNft =
  able &&
  (await hasCommand("nft", { platform })) &&
  (await runCommand("iptables", ["--version"], { platform })).includes("nf_tables");
t.test("a table that iptables cannot print is not taken for empty", { skip: !hasNft && "needs nft" }, async (t) => {
  const rules = new RuleSet({ family: "IPv4", owns, jumps: [{ table: "filter", chain: "FORWARD", rule: "-j OURS" }] });
  rules.set("A", section("A", "DROP"));
  await rules.commit();
  await runCommand("nft", ["add rule ip filter FORWARD ct state vmap { established : accept, invalid : drop }"], {
    platform,
  });
  await t.rejects(rules.repair(), /nft list table ip filter/);
  t.equal((await runCommand("nft", ["list chain ip filter FORWARD"], { platform })).match(/jump OURS/g)?.length, 1);
});
