import {
  appendFileSync,
  existsSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { LinkedLogs } from "../../src/index.ts";

const pod = { namespace: "shop", name: "web", uid: "u1" };

function node(folder: string, source = join(folder, "runtime.log")) {
  const options = { logDir: join(folder, "log"), stateDir: join(folder, "state") };
  writeFileSync(source, "first\n");
  return {
    options,
    log: { id: "abc", pod, container: "main", attempt: 2, source },
    file: join(folder, "log/pods/shop_web_u1/main/2.log"),
    link: join(folder, "log/containers/web_shop_main-abc.log"),
  };
}

t.test("a log is readable without the runtime's directory, wherever the log directory is mounted", async (t) => {
  const folder = t.testdir();
  const { options, log, file } = node(folder);
  await new LinkedLogs(options, { platform }).publish(log);
  appendFileSync(log.source, "second\n");
  t.ok(lstatSync(file).isFile());
  renameSync(options.logDir, join(folder, "mounted"));
  rmSync(log.source);
  t.equal(readFileSync(join(folder, "mounted/containers/web_shop_main-abc.log"), "utf8"), "first\nsecond\n");
});

t.test("a rotation is followed, also one that happened while the kubelet was down", async (t) => {
  const { options, log, file, link } = node(t.testdir());
  const rotate = (text: string) => {
    renameSync(log.source, `${log.source}.1`);
    writeFileSync(log.source, text);
  };
  const logs = new LinkedLogs(options, { platform });
  await logs.publish(log);
  rotate("second\n");
  await logs.followRotation("abc");
  await logs.followRotation("abc");
  t.same([readFileSync(link, "utf8"), readFileSync(`${file}.1`, "utf8")], ["second\n", "first\n"]);
  rotate("third\n");
  await new LinkedLogs(options, { platform }).publish(log);
  t.same([readFileSync(link, "utf8"), readFileSync(`${file}.1`, "utf8")], ["third\n", "second\n"]);
});

t.test("a later process removes the recorded files and no others", async (t) => {
  const { options, log, file } = node(t.testdir());
  const logs = new LinkedLogs(options, { platform });
  await logs.publish(log);
  await logs.publish({ ...log, id: "def", attempt: 3 });
  writeFileSync(join(options.logDir, "containers/foreign.log"), "");
  const later = new LinkedLogs(options, { platform });
  t.same([...(await later.recorded())].sort(), ["abc", "def"]);
  await later.remove("abc");
  t.same([existsSync(file), existsSync(file.replace("2.log", "3.log"))], [false, true]);
  await later.remove("def");
  await later.remove("def");
  t.same(readdirSync(options.logDir, { recursive: true }).sort(), ["containers", "containers/foreign.log", "pods"]);
  t.same(await later.recorded(), []);
  t.equal(statSync(log.source).nlink, 1);
});

t.test("a log on another file system gets a symbolic link, which is reported once", async (t) => {
  const folder = t.testdir();
  if (!existsSync("/dev/shm") || statSync("/dev/shm").dev === statSync(folder).dev) {
    t.pass("no second file system", { skip: true });
    return;
  }
  const other = mkdtempSync("/dev/shm/triarch-");
  t.teardown(() => rmSync(other, { recursive: true }));
  const { options, log, file, link } = node(folder, join(other, "runtime.log"));
  const reported: string[] = [];
  const logs = new LinkedLogs({ ...options, onSymbolicLinks: (directory) => reported.push(directory) }, { platform });
  await logs.publish(log);
  await logs.publish({ ...log, id: "def", attempt: 3 });
  t.ok(lstatSync(file).isSymbolicLink());
  t.equal(readFileSync(link, "utf8"), "first\n");
  t.same(reported, ["/dev/shm"]);
  await logs.remove("abc");
  t.equal(readFileSync(log.source, "utf8"), "first\n");
});
