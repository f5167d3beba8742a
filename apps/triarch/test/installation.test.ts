// Default folders, the units' text and shell completion.
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { clusterPaths, defaultHostDataDir } from "@triarch/host-files";
import { hasCommand, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { buildProgram } from "../src/cli/program.ts";
import { serviceInstallCommand } from "../src/commands/service.ts";
import { whatToTry } from "../src/commands/up.ts";
import { completionScript } from "../src/output/completion.ts";

t.test("doctor checks the disk that a new host would use, unless there is a local cluster", async (t) => {
  const checkedDir = (): unknown =>
    buildProgram({ platform: systemPlatform })
      .commands.find((command) => command.name() === "doctor")
      ?.getOptionValue("dataDir");
  t.chdir(t.testdir());
  t.equal(checkedDir(), defaultHostDataDir({ platform: systemPlatform }));
  mkdirSync(".triarch");
  t.equal(checkedDir(), ".triarch");
});

t.test("`npm run up` suggests commands that work without an installation", async (t) => {
  const paths = clusterPaths(".triarch");
  t.match(whatToTry(paths, "up"), /^ {2}npx triarch status /m);
  t.notMatch(whatToTry(paths, "up"), /^ {2}triarch /m);
  t.match(whatToTry(paths, undefined), /^ {2}triarch status /m);
});

t.test("a unit waits for the mounts of its data, its store and its configuration", async (t) => {
  const folder = t.testdir({ data: {}, disk: {}, "host.yaml": "" });
  symlinkSync(join(folder, "disk"), join(folder, "data/store"));
  const flags = { dataDir: join(folder, "data"), config: join(folder, "host.yaml"), dryRun: true };
  const written = t.capture(process.stdout, "write");
  await serviceInstallCommand(systemPlatform, "server", flags, new AbortController().signal);
  written.restore();
  const lines = String(written()[0]?.args[0]).split("\n");
  const expected = [
    ...["data", "disk", "host.yaml"].map((name) => `RequiresMountsFor=${join(folder, name)}`),
    ...["Type=notify", "OOMScoreAdjust=-999", "EnvironmentFile=-/etc/default/triarch"],
  ];
  t.same(
    expected.filter((line) => !lines.includes(line)),
    [],
  );
});

/** Scripts that print the candidates for the end of `line`. */
const drivers = {
  bash: (line: string) =>
    `COMP_WORDS=(${line.replace(/ $/, ' ""')}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _triarch; echo "\${COMPREPLY[@]}"`,
  zsh: (line: string) => `words=(${line.replace(/ $/, ' ""')}); CURRENT=$#words; _triarch`,
  fish: (line: string) => `complete -C '${line}'`,
};
const zshBuiltins = "compdef() { :; }; _files() { :; }; compadd() { shift; echo ${(M)@:#$words[CURRENT]*}; }\n";

for (const shell of ["bash", "zsh", "fish"] as const) {
  t.test(
    `${shell} completes commands, flags and choices`,
    { skip: !(await hasCommand(shell, { platform: systemPlatform })) && `needs ${shell}` },
    async (t) => {
      const script = `${shell === "zsh" ? zshBuiltins : ""}${completionScript(shell, buildProgram({ platform: systemPlatform }))}`;
      const cwd = t.testdir();
      const complete = async (line: string): Promise<string[]> =>
        (await runCommand(shell, ["-c", `${script}\n${drivers[shell](line)}`], { cwd, platform: systemPlatform }))
          .split(/\s+/)
          .filter(Boolean)
          .sort();
      t.same(await complete("triarch ser"), ["server", "service"]);
      t.same(await complete("triarch service install ag"), ["agent"]);
      t.same(await complete("triarch service install server --worker --cluster-i"), ["--cluster-init"]);
      t.same(await complete("triarch server --pod-routing "), ["auto", "direct", "none", "vxlan", "wireguard"]);
      t.same(await complete("triarch doctor --data-dir "), []);
    },
  );
}
