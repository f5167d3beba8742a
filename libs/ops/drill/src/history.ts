// The Drill objects: each run adds a record to the one with its name, which can also hold a schedule.
import {
  type ClusterConnection,
  type DrillObject,
  type DrillRecord,
  type DrillSchedule,
  objectRefs,
  objectsApiVersion,
  withRecord,
} from "@triarch/cluster-api";
import { ApiError, type KubeClient } from "@triarch/client";
import { OperationError } from "@triarch/reporting";
import { figureLabels, type DrillReport, type Figure } from "./report.ts";

const header = { apiVersion: objectsApiVersion, kind: "Drill" };
const attemptsMax = 5;
const messageLengthMax = 500;

type Connector = Pick<ClusterConnection, "connect">;

export function recordOf(report: DrillReport, window: string | undefined): DrillRecord {
  const { startedAt, durationMs, result, checks } = report;
  const reasons = checks.filter((check) => result !== "passed" && check.result === result);
  const details = reasons.map(({ name, detail }) => (result === "failed" ? `${name}: ${detail}` : detail));
  const message = details.length > 0 ? details.join("; ") : (report.unproven ?? "");
  const measured = (Object.keys(figureLabels) as Figure[]).flatMap((figure) => {
    const value = report[figure];
    return value === null ? [] : [[figure, value] as const];
  });
  const figures = Object.fromEntries(measured);
  return { startedAt, durationMs, result, message: message.slice(0, messageLengthMax), figures, window };
}

export function recordDrill(access: Connector, name: string, record: DrillRecord): Promise<void> {
  return withClient(access, async (client) => {
    await untilWritten(async () => {
      await client.update(objectRefs.drills, withRecord(await ensureDrill(client, name), record), {
        subresource: "status",
      });
    });
  });
}

/** @param schedule undefined removes it, and keeps the history */
export function writeSchedule(access: Connector, name: string, schedule: DrillSchedule | undefined): Promise<void> {
  return withClient(access, (client) =>
    untilWritten(async () => {
      await client.update(objectRefs.drills, { ...(await ensureDrill(client, name)), spec: schedule });
    }),
  );
}

export function readDrills(access: Connector): Promise<readonly DrillObject[]> {
  return withClient(access, async (client) => (await client.list<DrillObject>(objectRefs.drills)).items);
}

async function ensureDrill(client: KubeClient, name: string): Promise<DrillObject> {
  try {
    return await client.get<DrillObject>(objectRefs.drills, { name });
  } catch (error) {
    if (!(error instanceof ApiError && error.code === 404)) throw error;
    return client.create<DrillObject>(objectRefs.drills, { ...header, metadata: { name } });
  }
}

async function untilWritten(write: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await write();
    } catch (error) {
      if (!(error instanceof ApiError && error.code === 409) || attempt >= attemptsMax) throw error;
    }
  }
}

async function withClient<T>(access: Connector, use: (client: KubeClient) => Promise<T>): Promise<T> {
  const client = await access.connect("triarch-drill");
  try {
    return await use(client);
  } catch (cause) {
    if (!(cause instanceof ApiError && cause.code === 404)) throw cause;
    const remedy = "upgrade the servers, or wait until the leader has started";
    throw new OperationError("unsupported", "the cluster has no Drill objects", { remedy, cause });
  } finally {
    await client.close();
  }
}
