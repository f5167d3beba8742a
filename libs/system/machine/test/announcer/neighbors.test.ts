// A real kernel. Two network namespaces, a holder's and a neighbor's, are joined by a veth pair. Each belongs to a
// process that exits when its input closes, so the kernel removes them even if this test is killed.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { hasCommand, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const able = process.getuid?.() === 0 && (await hasCommand("ip", { platform }));
const options = { skip: !able && "needs root and ip" };
const formerMac = "02:00:00:00:00:01";
const mac = "02:00:00:00:00:02";
const waitMsMax = 10_000;
const pollMs = 10;

interface Namespace {
  readonly pid: number | undefined;
  run(...command: readonly string[]): Promise<string>;
  ip(command: string): Promise<string>;
}

async function newNamespace(t: Test): Promise<Namespace> {
  const owner = spawn("unshare", ["--net", "sh", "-c", "echo; exec cat"], { stdio: ["pipe", "pipe", "inherit"] });
  const exited = once(owner, "exit");
  t.teardown(async () => {
    owner.stdin.end();
    await exited;
  });
  await once(owner.stdout, "data", { signal: AbortSignal.timeout(waitMsMax) });
  const run = (...command: readonly string[]) =>
    runCommand("nsenter", [`--net=/proc/${owner.pid}/ns/net`, ...command], { platform });
  return { pid: owner.pid, run, ip: (command) => run("ip", ...command.split(" ")) };
}

/** @returns the first output that matches, or else the last one */
async function awaitOutput(namespace: Namespace, command: string, pattern: RegExp): Promise<string> {
  const deadlineMs = performance.now() + waitMsMax;
  for (;;) {
    const output = await namespace.ip(command);
    if (pattern.test(output) || performance.now() > deadlineMs) return output;
    await delay(pollMs);
  }
}

/** A script that prints the failure, if there is one. It runs as a program or as a worker thread. */
function announcing(...addresses: readonly string[]): string {
  const announcements = JSON.stringify(addresses.map((address) => ({ address, device: "holder", mac })));
  const modules = JSON.stringify(["@triarch/machine", "@triarch/platform"].map((name) => import.meta.resolve(name)));
  return `Promise.all(${modules}.map((url) => import(url)))
    .then(([{ announceAddress }, { systemPlatform }]) => ${announcements}.forEach((each) => announceAddress(systemPlatform, each)))
    .catch(({ failure, message }) => process.stdout.write(JSON.stringify({ failure, message })));`;
}

/** The supervisor also gives a thread flags of its own. Prints the packet sockets that outlive the thread. */
function inThread(script: string): string {
  return `const execArgv = ["--disable-warning=ExperimentalWarning"];
    new worker_threads.Worker(${JSON.stringify(script)}, { eval: true, execArgv }).on("exit", () => {
      process.stdout.write(fs.readFileSync("/proc/net/packet", "utf8").split("\\n").slice(1).join(""));
    });`;
}

t.test("a neighbor's cache moves to the announced MAC address", options, async (t) => {
  const [holder, neighbor] = [await newNamespace(t), await newNamespace(t)];
  await holder.ip(`link add holder address ${mac} type veth peer name neighbor netns ${neighbor.pid}`);
  await holder.ip("link set holder up");
  await neighbor.ip("link set neighbor up");
  await neighbor.ip("address add 192.0.2.1/24 dev neighbor");
  await neighbor.ip("address add 2001:db8::1/64 dev neighbor nodad");
  // The kernel activates a link after the command has returned, and adds this route last.
  for (const namespace of [holder, neighbor]) {
    t.match(await awaitOutput(namespace, "-6 route show table local", /ff00::/), /ff00::/, "the link is active");
  }
  // The holder has none of these addresses, so only the announcement can change an entry.
  for (const [runsIn, ...addresses] of [
    ["process", "192.0.2.100", "2001:db8::100"],
    ["thread", "192.0.2.101", "2001:db8::101"],
  ] as const) {
    for (const address of addresses)
      await neighbor.ip(`neighbor add ${address} lladdr ${formerMac} dev neighbor nud reachable`);
    const script = runsIn === "thread" ? inThread(announcing(...addresses)) : announcing(...addresses);
    t.equal(await holder.run(process.execPath, "--eval", script), "", "no failure and no leaked socket");
    const moved = new RegExp(`lladdr ${mac}`);
    for (const address of addresses)
      t.match(await awaitOutput(neighbor, `neighbor show ${address}`, moved), moved, `${address} from a ${runsIn}`);
  }
});

t.test("a packet that the kernel rejects is an error with a code and a remedy", options, async (t) => {
  const holder = await newNamespace(t);
  await holder.ip("link add holder type veth peer name neighbor");
  const program = [process.execPath, "--eval", announcing("192.0.2.100")];
  t.match(JSON.parse(await holder.run(...program)), {
    failure: { code: "sendFailed", device: "holder", systemError: "ENETDOWN" },
    message: "check that holder is up",
  });
  t.match(JSON.parse(await holder.run("setpriv", "--bounding-set=-net_raw", "--inh-caps=-net_raw", ...program)), {
    failure: { code: "sendFailed", systemError: "EPERM" },
    message: "CAP_NET_RAW",
  });
});
