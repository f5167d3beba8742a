// Reports which panels of kube-prometheus' dashboards have data in the Prometheus of deploy/monitoring.
//
//   node tools/monitoring/panels.ts CHECKOUT --kubeconfig FILE --load-rules      once; then let it scrape for some minutes
//   node tools/monitoring/panels.ts CHECKOUT --kubeconfig FILE [--namespace NAME]
import { parseArgs } from "node:util";
import { kubernetesDashboards } from "./kube-prometheus.ts";
import { coverageReport, evaluatePanels } from "./panel-coverage.ts";
import { Prometheus } from "./prometheus.ts";

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    kubeconfig: { type: "string", default: ".triarch/kubeconfig" },
    namespace: { type: "string", default: "monitoring" },
    "load-rules": { type: "boolean", default: false },
  },
});
const [checkout] = positionals;
if (checkout === undefined) throw new Error("pass the path of a kube-prometheus checkout");

await using prometheus = await Prometheus.connect(flags.kubeconfig);
if (flags["load-rules"]) {
  await prometheus.loadRules(checkout);
} else {
  const preferred = new Map([["namespace", flags.namespace]]);
  console.log(coverageReport(await evaluatePanels(kubernetesDashboards(checkout), prometheus.query, preferred)));
}
