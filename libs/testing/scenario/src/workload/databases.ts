// The scenario's databases: writers whose local volumes have standbys, and whose acknowledged writes are known.
import { assertDefined } from "@triarch/base";
import type { DatabaseSpec, WriterSpec } from "../scenario.ts";
import { patienceSeconds, type Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import type { Storage } from "../world.ts";
import { image } from "./image.ts";
import { writersOn } from "./volume-writers.ts";
import { ownerPaths, writersNamespace, writersPath } from "./writer-objects.ts";

interface Annotated {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
}

interface Holding {
  readonly standby?: string;
  readonly lineage?: string;
  readonly handover?: object;
}

interface CopyReports {
  readonly copies?: readonly { volume: string; kind: string; copy?: string; lineage?: string }[];
}

/** What the checks of promise 12 know of it. */
export function asWriter({ owner, access }: DatabaseSpec): WriterSpec {
  return { owner, access, volume: "local", hostPath: "none", tolerates: "default", grace: 5, inPlace: false };
}

export function claimsOf({ databases }: Site, name: string): readonly string[] {
  return Array.from({ length: databases.get(name)?.claims ?? 0 }, (_, index) => `${name}-data${index}`);
}

/** As the commands take it. It stands for all claims of the database. */
export function firstClaimOf(site: Site, name: string): string {
  return `${writersNamespace}/${claimsOf(site, name)[0]}`;
}

export function storageOf({ machine }: Host): Storage {
  return assertDefined(machine.storage, "a scenario with databases runs on simulated machines");
}

/** It may be repeated. */
export async function deployDatabases(site: Site): Promise<void> {
  for (const [name, database] of site.databases) {
    const { owner, access, lag, promote } = database;
    const annotations = { "triarch.dev/standby": lag, "triarch.dev/promote-within": promote };
    const spec = { accessModes: [access], resources: { requests: { storage: "1Mi" } } };
    for (const claim of claimsOf(site, name))
      await site.server.ensure(`${writersPath}/persistentvolumeclaims`, {
        metadata: { name: claim, annotations },
        spec,
      });
    const template = { metadata: { labels: { app: name } }, spec: podOf(claimsOf(site, name), database) };
    const strategy = owner === "recreate" ? { type: "Recreate" } : undefined;
    const selector = { matchLabels: { app: name } };
    await site.server.ensure(ownerPaths[owner], { metadata: { name }, spec: { selector, strategy, template } });
  }
}

/** The pool destroys a machine that is down, so it would take the later files along. */
function podOf(claims: readonly string[], { writes, files }: DatabaseSpec): object {
  const nodeSelectorTerms = [{ matchExpressions: [{ key: "triarch.dev/pool", operator: "DoesNotExist" }] }];
  const volumeMounts = claims.map((name) => ({ name, mountPath: `/data/${name}` }));
  return {
    terminationGracePeriodSeconds: 5,
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
    volumes: claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
    containers: [{ name: "database", image, command: ["database", writes, files], volumeMounts }],
  };
}

/** Where its container runs, according to the machines. */
export async function hostRunning(site: Site, name: string): Promise<Host | undefined> {
  for (const host of site.hosts) if ((await writersOn(site, [host])).includes(name)) return host;
  return undefined;
}

/** Of one claim. @throws Error unless it has a whole standby, and stays where it is */
export async function standbyOf(site: Site, claim: string): Promise<{ readonly host: Host; readonly volume: string }> {
  const read = async <T>(path: string, annotation: string): Promise<T> =>
    JSON.parse((await site.server.api<Annotated>("GET", path)).metadata.annotations?.[annotation] ?? "{}") as T;
  const claimPath = `${writersPath}/persistentvolumeclaims/${claim}`;
  const { volumeName: volume } = (await site.server.api<{ spec: { volumeName?: string } }>("GET", claimPath)).spec;
  expect(volume !== undefined, `${claim} is not bound`);
  const holding = await read<Holding>(`/api/v1/persistentvolumes/${volume}`, "triarch.dev/holding");
  const { standby, lineage, handover } = holding;
  expect(standby !== undefined && handover === undefined, `${claim} has the holding ${JSON.stringify(holding)}`);
  const { copies = [] } = await read<CopyReports>(`/api/v1/nodes/${standby}`, "triarch.dev/standby-report");
  const report = copies.find((copy) => copy.volume === volume && copy.kind === "standby");
  const isWhole = report?.copy !== undefined && report.lineage === lineage;
  expect(isWhole, `${standby} reports the standby of ${claim} as ${JSON.stringify(report)}`);
  return { host: site.named(standby), volume };
}

/** Promise 9: a standby that was lost or promoted is made again. */
export function awaitStandbys(site: Site): Promise<void> {
  return site.time.within(patienceSeconds, "no dead end", async () => {
    for (const name of site.databases.keys()) for (const claim of claimsOf(site, name)) await standbyOf(site, claim);
  });
}
