// Gauges of the volumes' standbys, which are read from the informers at each scrape.
import { holdingOf, type Node, type PersistentVolume } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { nameOf, standbyFaultOf, standbyFaults, standbyOf } from "@triarch/reconcile";
import { Gauge } from "@triarch/telemetry";
import type { Controller, ControllerContext } from "../controller.ts";

const claimLabels = ["namespace", "persistentvolumeclaim"];

/** The gauges exist only while the controller runs, so that no other replica reports from a cache that has stopped. */
export function withStandbyGauges(context: ControllerContext, controller: Controller): Controller {
  const { informers, registry, clock } = context;
  const volumes = informers.get<PersistentVolume>(resourceRefs.persistentVolumes).lister;
  const nodes = informers.get<Node>(resourceRefs.nodes).lister;

  function read() {
    const [byName, nowMs] = [new Map(nodes.list().map((node) => [nameOf(node), node])), clock.nowMs()];
    return volumes.list().flatMap((volume) => {
      const standby = standbyOf(volume, byName);
      if (standby === undefined || volume.status?.phase !== "Bound") return [];
      const { namespace = "", name: persistentvolumeclaim = "" } = volume.spec?.claimRef ?? {};
      return {
        labels: { namespace, persistentvolumeclaim },
        lagSeconds: standby.atMs === undefined ? undefined : Math.max(0, nowMs - standby.atMs) / 1_000,
        fault: holdingOf(volume)?.handover === undefined ? standbyFaultOf(standby, nowMs) : undefined,
      };
    });
  }

  function register(name: string, help: string, labelNames: readonly string[], fill: (gauge: Gauge) => void): string {
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames,
      registers: [],
      collect: () => (gauge.reset(), fill(gauge)),
    });
    registry.removeSingleMetric(name);
    registry.registerMetric(gauge);
    return name;
  }

  const registerAll = (): readonly string[] => [
    register("triarch_volume_standby_lag_seconds", "how far a claim's standby is behind", claimLabels, (gauge) => {
      for (const { labels, lagSeconds } of read()) if (lagSeconds !== undefined) gauge.set(labels, lagSeconds);
    }),
    register(
      "triarch_volume_standby_missing",
      "1 if a claim is to have a standby, and has no whole one",
      claimLabels,
      (gauge) => {
        for (const { labels, lagSeconds } of read()) gauge.set(labels, Number(lagSeconds === undefined));
      },
    ),
    register(
      "triarch_volume_standby_faults",
      "claims whose standby is missing or behind, as a problem",
      ["fault"],
      (gauge) => {
        const all = read();
        for (const fault of standbyFaults) gauge.set({ fault }, all.filter((claim) => claim.fault === fault).length);
      },
    ),
  ];

  return {
    ...controller,
    async run(signal) {
      const names = registerAll();
      try {
        await controller.run(signal);
      } finally {
        for (const name of names) registry.removeSingleMetric(name);
      }
    },
  };
}
