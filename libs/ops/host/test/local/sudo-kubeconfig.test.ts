import { lstatSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { clusterPaths } from "@triarch/host-files";
import { systemPlatform, type Platform } from "@triarch/platform";
import { kubeconfigForCaller } from "../../src/index.ts";

const withEnv = (env: NodeJS.ProcessEnv): Platform => ({
  ...systemPlatform,
  process: Object.create(process, { env: { value: env } }) as NodeJS.Process,
});

t.test("the user of sudo gets a kubeconfig", { skip: process.getuid?.() !== 0 && "needs root" }, async (t) => {
  const folder = t.testdir({
    data: { kubeconfig: "secret" },
    precious: "kept",
    "data.sudo-kubeconfig": t.fixture("symlink", "precious"),
  });
  const paths = clusterPaths(join(folder, "data"));
  t.equal(await kubeconfigForCaller(withEnv({}), paths), paths.kubeconfig, "without sudo");
  const copy = await kubeconfigForCaller(withEnv({ SUDO_UID: "1234", SUDO_GID: "99" }), paths);
  t.match(lstatSync(copy), { uid: 1234, gid: 99, mode: 0o100600 });
  t.same([readFileSync(copy, "utf8"), readFileSync(join(folder, "precious"), "utf8")], ["secret", "kept"]);
});
