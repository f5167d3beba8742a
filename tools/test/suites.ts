// The manifest of test suites. The runner and the nx targets are derived from it.
import { globSync } from "node:fs";
import { dirname, join } from "node:path";
import { workspacePackages, type WorkspacePackage } from "../lint/packages.js";
import type { Requirement } from "./requirements.ts";
import { containerFiles, slowFiles } from "./slow-files.ts";

export const top = join(import.meta.dirname, "..", "..");

export const tiers = ["quick", "integration", "long"] as const;
export type Tier = (typeof tiers)[number];

export interface Suite {
  readonly name: string;
  readonly tier: Tier;
  /** Globs, relative to the repository. */
  readonly files: readonly string[];
  /** Files that match the globs but belong to another suite. */
  readonly except?: readonly string[];
  /** A shell command that counts as one test, for a suite without files. */
  readonly command?: string;
  /** The folder of the package that it tests, in which its files run. */
  readonly folder?: string;
  readonly requires: readonly Requirement[];
  /** For the sum of its files' durations. The runner reports an overrun, which is no failure on a busy machine. */
  readonly budgetMinutes: number;
  /** A file that takes longer fails. */
  readonly timeoutMinutes: number;
  /** The cores that each file reserves. With "all", nothing runs beside it. */
  readonly cores: number | "all";
  /** Files with the same lane never overlap. */
  readonly lane?: string;
  /** Its files run one after another in the process of their lane, so they must leave no global state behind. */
  readonly sharesProcess?: boolean;
  /** Each file gets a network namespace. Where the runner cannot make one, the file runs alone. */
  readonly hasOwnNetwork?: boolean;
  /** The set-up installs these from conda-forge, because a file in its own network cannot download them. */
  readonly condaPackages?: readonly string[];
  /** Globs of the folders of the packages that it tests or imports. Their dependencies are implied, except a `!FOLDER`. */
  readonly exercises?: readonly string[];
  /** Globs of the further files that it reads, such as pages of the manual. */
  readonly reads?: readonly string[];
  /** A named input of nx.json, in place of `exercises`. Default: `repository`. */
  readonly input?: "allSources";
}

/** Two cores take two clusters and one light file. With more, each server runs for longer, and uses CPU while it waits. */
const [clusterCores, lightCores] = [0.8, 0.4];

const [containerTests, slowTests] = [containerFiles, slowFiles].map((globs) => globSync(globs, { cwd: top }));

function suitesOfPackage({ folder, manifest: { name } }: WorkspacePackage): Suite[] {
  const own = (files: readonly string[] = []): string[] => files.filter((file) => file.startsWith(`${folder}/`));
  const [containers, slow] = [own(containerTests), own(slowTests)];
  const common = { folder, budgetMinutes: 3, timeoutMinutes: 4, requires: ["packages"], sharesProcess: true } as const;
  const all = [`${folder}/test/**/*.test.ts`];
  const later: Suite[] = [
    { ...common, name: `slow ${name}`, tier: "integration", files: slow, cores: lightCores },
    {
      ...common,
      name: `containers ${name}`,
      tier: "integration",
      files: containers,
      requires: ["packages", "docker"],
      cores: lightCores,
      lane: "containers",
    },
  ];
  return [
    {
      ...common,
      name: `unit ${name}`,
      tier: "quick",
      files: all,
      except: [...containers, ...slow],
      // Four run on two cores, since each waits for its disk and its timers now and then.
      cores: 0.5,
      // The packages of one folder import much the same modules, which their process then loads and compiles once.
      lane: dirname(folder),
    },
    ...later.filter(({ files }) => files.length > 0),
  ];
}

const programs = ["apps/{apiserver,triarch}", "libs/testing/test-support"];
const hosts = [...programs, "apps/{controller-manager,kube-proxy,kubelet,node-guard}"];
/** Hosts run a scheduler too, but `cluster`, `scheduling` and `operations` would show a fault in it. */
const notScheduling = "!libs/control/scheduling";
const everything = ["apps/*", "libs/base", "libs/*/*"];
const integrationCase = "test/scenario/cases/vpn-restarts.scenario";
const volumeFiles = ["test/recovery/volume-moves.test.ts", "test/recovery/volume-restore.test.ts"];
const guides = ["docs/**/*", "README.md"];

/** Two packages have a `tsc`. The other is there for its API. */
const tsc = "node_modules/typescript-native/bin/tsc --noEmit";
const check = { tier: "quick", files: [], requires: [], budgetMinutes: 4, timeoutMinutes: 10, cores: 1 } as const;
const integration = {
  tier: "integration",
  requires: ["packages", "clients"],
  timeoutMinutes: 9,
  cores: clusterCores,
} as const;
const withContainers = { requires: ["packages", "clients", "docker"], lane: "containers" } as const;
const withLab = ["packages", "clients", "lab"] as const;
const long = {
  tier: "long",
  requires: ["packages", "clients", "docker", "lab", "browser", "prometheus"],
  timeoutMinutes: 90,
  cores: "all",
} as const;

const namedSuites: readonly Suite[] = [
  { ...check, name: "lint", command: "oxlint --deny-warnings --format unix", input: "allSources" },
  {
    ...check,
    name: "typecheck",
    command: `${tsc} -p tsconfig.json && ${tsc} -p apps/console`,
    input: "allSources",
  },
  {
    ...check,
    name: "sources",
    files: [
      "test/{dead-code,wording}.test.ts",
      "test/{bench,docs,kubernetes-differential,kubernetes-release,runner}/**/*.test.ts",
    ],
    sharesProcess: true,
    cores: 0.6,
  },
  {
    ...withContainers,
    name: "cluster",
    tier: "quick",
    files: ["test/cluster/docker.test.ts"],
    exercises: everything,
    budgetMinutes: 4,
    timeoutMinutes: 9,
    cores: clusterCores,
  },

  {
    ...integration,
    name: "scenarios",
    files: ["test/scenario/*.test.ts"],
    exercises: everything,
    requires: [],
    budgetMinutes: 2,
  },
  {
    ...integration,
    name: "simulation",
    files: ["test/{simulation,raft-interaction}/**/*.test.ts"],
    exercises: ["libs/store/*", "libs/testing/test-support"],
    requires: [],
    budgetMinutes: 2,
  },
  {
    ...integration,
    name: "fuzz",
    files: ["test/{fuzz,cost-search}/*.test.ts"],
    exercises: everything,
    budgetMinutes: 2,
  },
  {
    ...integration,
    name: "api",
    files: ["test/{api,clients,hostile,recorded}/**/*.test.ts"],
    exercises: [...programs, "apps/{kube-proxy,kubelet}", notScheduling],
    sharesProcess: true,
    cores: lightCores,
    budgetMinutes: 9,
  },
  {
    ...integration,
    name: "chaos",
    files: ["test/{chaos,power-loss}/*.test.ts"],
    exercises: [...programs, notScheduling],
    budgetMinutes: 3,
    hasOwnNetwork: true,
  },
  // No request may fail, and a client repeats one that waits for 150 ms. Their load fills two cores anyway.
  {
    ...integration,
    name: "failover",
    files: ["test/failover/*.test.ts"],
    exercises: [...programs, notScheduling],
    budgetMinutes: 2,
    cores: "all",
  },
  // Its files share the ports that the fixtures were recorded with.
  {
    ...integration,
    name: "compatibility",
    files: ["test/compatibility/*.test.ts"],
    exercises: everything,
    budgetMinutes: 7,
    hasOwnNetwork: true,
  },
  {
    ...integration,
    name: "hosts",
    files: ["test/hosts/**/*.test.ts"],
    exercises: [...hosts, notScheduling],
    reads: guides,
    budgetMinutes: 12,
  },
  {
    ...integration,
    name: "recovery",
    files: ["test/recovery/**/*.test.ts"],
    except: ["test/recovery/runbook.test.ts", ...volumeFiles],
    exercises: [...hosts, "libs/testing/lab", notScheduling],
    reads: guides,
    budgetMinutes: 12,
  },
  {
    ...integration,
    ...withContainers,
    name: "volumes",
    files: volumeFiles,
    exercises: everything,
    budgetMinutes: 5,
  },
  {
    ...integration,
    name: "runbook",
    requires: withLab,
    files: ["test/recovery/runbook.test.ts"],
    exercises: [...hosts, "libs/testing/{lab,scenario}", notScheduling],
    reads: guides,
    budgetMinutes: 9,
    timeoutMinutes: 20,
    lane: "lab",
  },
  {
    ...integration,
    name: "lab",
    requires: withLab,
    files: ["test/lab/*.test.ts", integrationCase],
    exercises: everything,
    reads: guides,
    budgetMinutes: 6,
    timeoutMinutes: 15,
    lane: "lab",
  },
  // Mostly waits for leases to expire.
  {
    ...integration,
    ...withContainers,
    name: "drills",
    files: ["test/drills/*.test.ts"],
    exercises: everything,
    budgetMinutes: 3,
  },
  {
    ...integration,
    name: "operations",
    files: ["test/operations/**/*.test.ts"],
    exercises: [...hosts, "libs/testing/lab"],
    budgetMinutes: 6,
  },
  {
    ...integration,
    name: "scheduling",
    files: ["test/scheduler/*.test.ts"],
    exercises: [...programs, "apps/{controller-manager,kubelet,scheduler}"],
    budgetMinutes: 1,
  },
  {
    ...integration,
    name: "console",
    files: ["test/console/*.test.ts"],
    exercises: [...programs, "apps/console", notScheduling],
    requires: ["packages", "clients", "browser"],
    budgetMinutes: 1,
  },
  {
    ...integration,
    name: "monitoring",
    files: ["test/monitoring.test.ts"],
    requires: ["packages", "prometheus"],
    budgetMinutes: 1,
  },

  { ...long, name: "long-addons", files: ["test/addons/**/*.long.ts"], budgetMinutes: 60 },
  {
    ...long,
    name: "long-cases",
    files: ["test/scenario/cases/*.scenario"],
    except: [integrationCase],
    // Each has a lab of its own.
    cores: 1,
    budgetMinutes: 120,
  },
  { ...long, name: "long-findings", files: ["test/scenario/findings/*"], requires: [], cores: 1, budgetMinutes: 60 },
  { ...long, name: "long-cluster", files: ["test/{cluster,drills}/**/*.long.ts"], budgetMinutes: 90 },
  { ...long, name: "long-hosts", files: ["test/hosts/**/*.long.ts"], budgetMinutes: 120 },
  { ...long, name: "long-install", files: ["test/{install,docs}/**/*.long.ts"], budgetMinutes: 180 },
  // The quiet hour of the notifications follows half an hour of failures.
  { ...long, name: "long-lab", files: ["test/lab/*.long.ts"], budgetMinutes: 130, timeoutMinutes: 120 },
  { ...long, name: "long-recovery", files: ["test/recovery/**/*.long.ts"], budgetMinutes: 60 },
];

/** The last two suites take all other files, which may use fixed ports. */
const except = namedSuites.flatMap(filesOf);

export const suites: readonly Suite[] = [
  ...workspacePackages(top).flatMap(suitesOfPackage),
  ...namedSuites,
  {
    ...integration,
    name: "system",
    files: ["test/**/*.test.ts"],
    except,
    budgetMinutes: 2,
    hasOwnNetwork: true,
    condaPackages: ["mailpit"],
  },
  { ...long, name: "long-system", files: ["test/**/*.long.ts", "libs/*/*/test/*.long.ts"], except, budgetMinutes: 120 },
];

export function filesOf({ files, except = [] }: Suite): string[] {
  return globSync(files, { cwd: top })
    .filter((file) => !except.includes(file))
    .sort();
}

/** Where a suite's nx target leaves its outcomes, relative to the repository. */
export function resultsFile(suite: Suite): string {
  const { folder, name, tier } = suite;
  if (folder === undefined) return `.test-results/suites/${name}.json`;
  return `${folder}/.test-results/${tier === "quick" ? "results" : targetOf(suite)}.json`;
}

/** The suite's nx target, in its package or else in the root project. */
export function targetOf({ name, command, folder, tier }: Suite): string {
  if (folder !== undefined) return tier === "quick" ? "test" : `test-${name.slice(0, name.indexOf(" "))}`;
  return command === undefined ? `test-${name}` : name;
}

/** The nx target that runs all suites of a tier. */
export function tierTarget(tier: Tier): string {
  return tier === "quick" ? "test" : `test-${tier}`;
}
