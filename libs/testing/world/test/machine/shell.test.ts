import { spawnSync } from "node:child_process";
import t from "tap";
import { addFreezer, installShell } from "../../src/index.ts";
import { boot } from "./support.ts";

const flags = ["--norc", "-euo", "pipefail", "-c"];
const tree = "mkdir -p a/b a/.c; echo 1 > a/b/one; echo 22 > a/two; ln -sT -- b/one a/link";
const list = (folder: string): string => `for path in ${folder}/* ${folder}/*/*; do echo "$path"; done`;
const scripts = [
  'path=x/y/z.new; echo "${path%/*}" "${path##*/}" "${path#*/}" "${path%%/*}" "$2"; shift; printf "%s\\0" "$@"',
  "[ -e none ] && echo early; echo on; [ -d none ]; echo late",
  "f() { local name=$1; [[ $name == *.new || -z $name ]]; }; if ! f a; then echo no; else exit 3; fi; f b.new; exit 4",
  '(cd none 2>/dev/null) || echo "$?"; for name in {x,y}/z; do case $name in y/*) break ;; esac; echo "$name"; done',
  "printf '%s\\0' a b c | while read -rd '' one && read -rd '' two; do echo \"$two$one\"; done",
  "cat none 2>/dev/null | cat; echo late",
  'exec 3>&1; text=$(echo inner; echo outer >&3); echo "[$text]"',
  `${tree}; rm -rf -- a/.* a/b none/x 2>/dev/null || true; ${list("a")}; [ -L a/link ] && [ ! -e a/link ]`,
  `${tree}; mkdir -p d/e; mv -T a d 2>/dev/null || echo kept; mv -T a d/e; ls d/e; cat d/e/link`,
  `${tree}; cp -al -- a c; echo 3 > a/two; cat c/two; find c/two -printf '%y %s %n'`,
  `${tree}; mkdir c; (cd a; cp -a --parents -t ../c -- ./b/one); ${list("c")}`,
  `${tree}; mkdir c; tar -c -C a --no-recursion b --recursion two | tar -x -p -C c; ${list("c")}; cat c/two`,
  `${tree}; mkdir c; echo 33 > c/two; rsync -a --size-only --inplace a/ c/; cat c/two c/link`,
  "echo text | gzip -1 > whole; gzip -dc -- whole; head -c 9 < whole > torn; gzip -dc -- torn 2>/dev/null",
];

function bootWithShell() {
  const machine = boot({
    idle: ({ timers, process }) => new Promise(() => timers.every(100, () => process.stdout.write("."))),
  });
  installShell(machine.computer);
  return machine;
}

t.test("a script has the output and the exit code that it has in bash", async (t) => {
  const hasRsync = spawnSync("rsync", ["--version"]).status === 0;
  for (const text of scripts.filter((script) => hasRsync || !script.includes("rsync"))) {
    const args = [...flags, `mkdir -p -- "$1"; cd "$1"; ${text}`, "bash", "work", "second word"];
    const real = spawnSync("bash", args, { cwd: t.testdir(), encoding: "utf8" });
    const { computer, start, runFor } = bootWithShell();
    computer.fileSystem.writeText(`${computer.home}/file`, "");
    const { seen } = start("bash", ...args);
    await runFor(5_000);
    t.strictSame(seen, { output: real.stdout, exit: real.status }, text);
  }
});

t.test("a script that the model does not cover crashes, whatever it does with errors", async (t) => {
  const { start, runFor, crashes } = bootWithShell();
  for (const text of ["awk 1 || true", "rm -i x || true", "echo $((1 + 1))"]) start("bash", ...flags, text);
  await runFor(100);
  t.strictSame(crashes, ["bash", "bash", "bash"]);
});

t.test("a sandbox has only its binds, and a power cut leaves a copy half done", async (t) => {
  const { computer, start, runFor } = bootWithShell();
  const { fileSystem } = computer;
  for (let number = 10; number < 50; number++) fileSystem.writeText(`/work/from/${number}`, "content");
  const text = "[ ! -e /work ]; rsync -a /home/from/ /home/to/";
  start("bwrap", "--bind", "/work", "/home", "--", "bash", ...flags, text);
  await runFor(700);
  fileSystem.syncAll();
  computer.powerOff();
  await runFor(10_000);
  const { length } = fileSystem.list("/work/to");
  t.ok(length > 0 && length < 40, `${length} files were copied`);
});

t.test("the freezer holds a process until it is thawed, and ends with it", async (t) => {
  const { computer, start, runFor } = bootWithShell();
  const { fileSystem } = computer;
  const { seen, running } = start("idle");
  addFreezer(running, "/run/pod");
  await runFor(250);
  fileSystem.writeText("/run/pod/cgroup.freeze", "1\n");
  await runFor(1_000);
  t.strictSame([seen.output, fileSystem.readText("/run/pod/cgroup.events")], ["..", "populated 1\nfrozen 1\n"]);
  fileSystem.writeText("/run/pod/cgroup.freeze", "0\n");
  await runFor(50);
  t.equal(seen.output, "...");
  running.signal("SIGKILL");
  t.notOk(fileSystem.list("/run").includes("pod"));
});
