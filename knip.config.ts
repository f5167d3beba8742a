// Finds files and exports that nothing uses. What a package exports through its `package.json` counts as used.
import type { KnipConfig } from "knip";
import { commandEntries, loaderEntry, pageEntries, programEntries } from "./tools/build/entries.ts";
import { workspacePackages } from "./tools/lint/packages.js";

const bundled = [...Object.values({ ...programEntries, ...commandEntries }), ...pageEntries.map((entry) => entry.in)];

/** Programs that a person starts, and files that a test or a benchmark loads by name. */
const loadedByName = [
  "apps/kubelet/test/sessions/*.ts",
  "apps/kubelet/test/support/run-session.ts",
  "libs/clients/component/test/sample-program.ts",
  "libs/kube/api/test/wide-lists.ts",
  "libs/kube/flow-control/test/hot-path.ts",
  "libs/ops/host-plan/test/simulation/main.ts",
  "libs/store/etcd-server/test/failing-disk-process.ts",
];

const rootEntries = [
  loaderEntry,
  "{test,tools}/**/main.ts",
  "test/**/*.{test,long}.ts",
  "test/{power-loss,raft-interaction}/run.ts",
  "test/cluster/{churn-session,pod-api-client}.ts",
  "test/compatibility/record.ts",
  "test/fuzz/targets/*.ts",
  "test/lab/tenants-program.ts",
  "test/mutants/core-simulation.ts",
  "test/power-loss/member.ts",
  "test/scenario/{isolated,simulated,test-file}.ts",
  "test/scheduler/hollow-node-group.ts",
  "test/simulation/worker.ts",
  "test/support/master-child.ts",
  "tools/reference/*.ts",
  "tools/bench/{api/load-process,etcd/store-member,peers/bare-server,raft/raft-member}.ts",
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
  // A type that its own file uses is usually part of an exported signature.
  ignoreExportsUsedInFile: { interface: true, type: true },
  workspaces: {
    ".": { entry: rootEntries, project: ["{test,tools}/**/*.{ts,js,cjs}"] },
    ...Object.fromEntries(
      workspacePackages(import.meta.dirname).map(({ folder }) => [
        folder,
        { entry: packageEntries(folder), project: ["**/*.{ts,tsx,js}", "!**/*.d.ts"] },
      ]),
    ),
  },
} satisfies KnipConfig;
