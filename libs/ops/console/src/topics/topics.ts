// Everything that the page can subscribe to.
import { systemClock } from "@triarch/base";
import * as z from "zod";
import { findBackups } from "../cluster/backup-source.ts";
import { none, selection } from "../cluster/schemas.ts";
import { commandContextOf } from "../cluster/settings.ts";
import { backupTopics } from "./backup-topics.ts";
import { drillTopics } from "./drill-topics.ts";
import { forecastMatrixOf, placementDigest } from "./forecast.ts";
import { hostsOf } from "./hosts.ts";
import { overviewOf } from "./overview.ts";
import type { TopicTable } from "./topic.ts";
import { volumeRowsOf } from "./volumes.ts";
import { nodeSource, podSource } from "./workload-rows.ts";
import { workloadTopics } from "./workload-topics.ts";

/** These read a cache, which decides how often the cluster is read. */
const intervalMs = 250;

export const topics: TopicTable = {
  context: {
    params: none,
    intervalMs: 30_000,
    open:
      (_params, { cluster, settings }) =>
      async () =>
        commandContextOf(settings, await findBackups(cluster.connection, settings.backups).catch(() => undefined)),
  },
  jobs: {
    params: none,
    intervalMs,
    open:
      (_params, { jobs }) =>
      async () =>
        jobs.list(),
  },
  overview: {
    params: none,
    intervalMs,
    open:
      (_params, { cluster, settings }) =>
      async () =>
        overviewOf(await cluster.facts(), commandContextOf(settings).triarchFlags),
  },
  traffic: { params: none, intervalMs, open: (_params, { cluster }) => cluster.traffic },
  hosts: {
    params: z.object(selection),
    intervalMs: 1_000,
    open:
      (params, { cluster }) =>
      async () =>
        hostsOf(await cluster.facts(), params),
  },
  forecast: {
    params: z.object(selection),
    intervalMs: 1_000,
    open: (params, { cluster, signal }) => {
      const [readNodes, readPods] = [cluster.watch(nodeSource, "", signal), cluster.watch(podSource, "", signal)];
      return async () => {
        // Another user must learn that the view needs an administrator, and not that a list is forbidden.
        await cluster.connection.administration();
        const state = placementDigest(...(await Promise.all([readNodes(), readPods()])));
        return forecastMatrixOf(await cluster.forecast(state), params);
      };
    },
  },
  volumes: {
    params: z.object(selection),
    intervalMs: 1_000,
    open:
      (params, { cluster }) =>
      async () =>
        volumeRowsOf(await cluster.claims(), (await cluster.facts()).volumeLocation, params, systemClock.nowMs()),
  },
  ...workloadTopics,
  ...drillTopics,
  ...backupTopics,
};
