// Carries out an action with the functions that the CLI calls, and with the user's credentials.
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { MemberAccess } from "@triarch/cluster-api";
import {
  beginMaintenance,
  cordonNode,
  drainNode,
  endMaintenance,
  saveSnapshot,
  transferLeadership,
} from "@triarch/admin";
import { assertNever } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import type { Action } from "@triarch/console-model";
import { bytesText, OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { restoreNamespace, type ObjectOutcome } from "@triarch/recovery";
import { rethrowForPage } from "../cluster/backup-failure.ts";
import { findBackups } from "../cluster/backup-source.ts";
import type { Connection } from "../cluster/connection.ts";
import { pointOptionsOf } from "../cluster/points.ts";
import { countBroughtBack, resultNotesOf } from "../cluster/restore-outcomes.ts";
import type { SavedSnapshots } from "../cluster/saved-snapshots.ts";
import type { ConsoleSettings } from "../cluster/settings.ts";
import type { DrillRunner } from "./drill-runner.ts";
import type { JobContext, JobResult } from "./jobs.ts";

export interface ActionContext extends JobContext {
  readonly connection: Connection;
  readonly settings: ConsoleSettings;
  readonly drills: DrillRunner;
  readonly saved: SavedSnapshots;
}

const drainTimeoutMs = 600_000;

export async function runAction(action: Action, context: ActionContext): Promise<JobResult> {
  const { connection, progress, signal } = context;
  const waiting = { timeoutMs: drainTimeoutMs, progress, signal };
  switch (action.kind) {
    case "moveLeader": {
      const { target } = await transferLeadership(MemberAccess.of(await connection.administration()), action.server);
      return `${target.name} leads.`;
    }
    case "maintenance":
      await (action.isOn ? beginMaintenance : endMaintenance)(await connection.administration(), action.host, waiting);
      return action.isOn ? `${action.host} may be turned off.` : `${action.host} is not in maintenance.`;
    case "cordon":
      await cordonNode(await connection.client(), action.node, action.isOn);
      return `${action.node} is ${action.isOn ? "cordoned" : "schedulable"}.`;
    case "drain":
      await drainNode(await connection.client(), action.node, waiting, { platform: systemPlatform });
      return `${action.node} is drained.`;
    case "scale": {
      const { resource, namespace, name, replicas } = action;
      const ref = resource === "deployments" ? resourceRefs.deployments : resourceRefs.statefulSets;
      const client = await connection.client();
      await client.patch(ref, { namespace, name }, { spec: { replicas } }, { type: "merge", subresource: "scale" });
      return `${name} is set to ${replicas} replicas.`;
    }
    case "drill":
      await connection.administration();
      return context.drills.run(action.name, context.settings, context);
    case "save":
      return save(action.file, context);
    case "restore":
      return restore(action, context);
    default:
      return assertNever(action);
  }
}

async function save(name: string, { connection, settings, saved, progress, signal }: ActionContext): Promise<string> {
  const file = resolve(name);
  await connection.administration();
  if (existsSync(file)) throw new OperationError("alreadyExists", `${file} exists`, { remedy: "choose another name" });
  const { keyFile } = settings.backups;
  const options = { ...connection.target, ...(keyFile !== undefined && { keyFile }) };
  const { revision, sizeBytes } = await saveSnapshot(file, options, progress, { signal, platform: systemPlatform });
  saved.add(name);
  return `Saved revision ${revision} to ${file} (${bytesText(sizeBytes)}).`;
}

async function restore(
  { namespace, point }: Extract<Action, { kind: "restore" }>,
  { connection, settings, progress, signal }: ActionContext,
): Promise<string> {
  const { location, options } = await findBackups(connection, settings.backups);
  const outcomes: ObjectOutcome[] = [];
  const { failed } = await progress
    .step("Restoring", (step) => {
      const report = (outcome: ObjectOutcome): void => {
        step.detail(outcome.label);
        outcomes.push(outcome);
      };
      const restoring = { ...options, ...pointOptionsOf(point), namespace, progress };
      return restoreNamespace(location, restoring, report, { signal, platform: systemPlatform });
    })
    .catch(rethrowForPage)
    .finally(() => resultNotesOf(outcomes).forEach((note) => progress.note(note)));
  const created = countBroughtBack(outcomes);
  if (failed === 0) return `Created ${created} objects in ${namespace}.`;
  throw new OperationError("rejected", `objects that are not as in the backup: ${failed}; created: ${created}`, {
    remedy: "correct the causes and restore again; existing objects stay as they are",
  });
}
