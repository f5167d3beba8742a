// Finds files and exports that nothing uses, also those of a package's entry.
import type { KnipConfig } from "knip";
import { commandEntries, loaderEntry, pageEntries, programEntries } from "./tools/build/entries.ts";
import { workspacePackages } from "./tools/lint/packages.js";

const bundled = [...Object.values({ ...programEntries, ...commandEntries }), ...pageEntries.map((entry) => entry.in)];

/** Programs that a person starts, and files that a test or a benchmark loads by name. */
const loadedByName = [
  "apps/kubelet/test/sessions/*.ts",
  "apps/kubelet/test/support/run-session.ts",
  "libs/clients/client/test/component/sample-program.ts",
  "libs/kube/api/test/wide-lists.ts",
  "libs/kube/flow-control/test/hot-path.ts",
  "libs/node/volumes/test/support/churn.ts",
  "libs/ops/plans/test/simulation/main.ts",
  "libs/store/etcd-server/test/failing-disk-process.ts",
];

const rootEntries = [
  loaderEntry,
  "{test,tools}/**/main.ts",
  "test/**/*.{test,long}.ts",
  "test/{power-loss,raft-interaction}/run.ts",
  "test/cluster/{churn-session,pod-api-client}.ts",
  "test/cluster/streams/pod-program.ts",
  "test/compatibility/record.ts",
  "test/fuzz/targets/*.ts",
  "test/install/guest-pool.ts",
  "test/lab/tenants-program.ts",
  "test/mutants/core-simulation.ts",
  "test/power-loss/member.ts",
  "test/scenario/{isolated,simulated,test-file}.ts",
  "test/scenario/simulated-{assembly,pod-directories,pool}.ts",
  "test/scheduler/hollow-node-group.ts",
  "test/simulation/worker.ts",
  "test/support/server-child.ts",
  "tools/reference/*.ts",
  "tools/bench/{etcd/store-member,peers/bare-server,wide/dns-server}.ts",
  "tools/lint/{effects,layers,import-order}.js",
  "tools/monitoring/panels.ts",
  "tools/package/check-traefik.ts",
  "tools/test/{nx-plugin.js,input-hashes.ts,package-tests.ts,host/inert-domain.ts,host/module-hooks.ts}",
];

function packageEntries(folder: string): string[] {
  const own = [...bundled, ...loadedByName].filter((path) => path.startsWith(`${folder}/`));
  return ["test/**/*.{test,long}.ts", ...own.map((path) => path.slice(folder.length + 1))];
}

export default {
  include: ["files", "exports", "types"],
  ignoreIssues: {
    // The platform calls a thread's `main` by name.
    ...Object.fromEntries(bundled.map((path) => [path, ["exports" as const]])),
    "**/*.generated.ts": ["types"],
  },
  // A type that its own file uses is usually part of an exported signature.
  ignoreExportsUsedInFile: { interface: true, type: true },
  workspaces: {
    ".": { entry: rootEntries, project: ["{test,tools}/**/*.{ts,js,cjs}"] },
    ...Object.fromEntries(
      workspacePackages(import.meta.dirname).map(({ folder }) => [
        folder,
        {
          entry: packageEntries(folder),
          includeEntryExports: folder.startsWith("libs/"),
          project: ["**/*.{ts,tsx,js}", "!**/*.d.ts"],
        },
      ]),
    ),
  },
} satisfies KnipConfig;
