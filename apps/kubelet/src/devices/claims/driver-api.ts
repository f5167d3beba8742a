// The services of a DRA driver's kubelet plugin. The versions of each have the same messages.
import { method } from "@triarch/grpc";
import { field, message, type Value } from "@triarch/protobuf";

const { integer, list, nested, string, strings } = field;

const request = message({ claims: list(1, message({ namespace: string(1), uid: string(2), name: string(3) })) });
const device = message({
  requests: strings(1),
  pool: string(2),
  name: string(3),
  cdiNames: strings(4),
  shareId: string(5),
});
// A map is encoded as a list of its entries.
const prepared = message({
  claims: list(
    1,
    message({ uid: string(1), result: nested(2, message({ devices: list(1, device), error: string(2) })) }),
  ),
});
const unprepared = message({
  claims: list(1, message({ uid: string(1), result: nested(2, message({ error: string(1) })) })),
});
const healthReport = message({
  device: nested(1, message({ pool: string(1), name: string(2) })),
  health: integer(2),
  timeoutSeconds: integer(4),
  message: string(5),
});

/** A device that its driver has prepared. Without `requests` it belongs to every request of its claim. */
export type PreparedDevice = Value<typeof device>;
export type HealthReport = Value<typeof healthReport>;

/** By the number in a report. */
export const healthNames = ["Unknown", "Healthy", "Unhealthy"] as const;

/** The preferred one is first. A plugin registers with `VERSION.DRAPlugin` and `VERSION.DRAResourceHealth`. */
export const pluginVersions = ["v1", "v1beta1"] as const;
export const healthVersions = ["v1", "v1alpha1"] as const;

export function claimMethods(version: (typeof pluginVersions)[number]) {
  const service = `/k8s.io.kubelet.pkg.apis.dra.${version}.DRAPlugin`;
  return {
    prepare: method(`${service}/NodePrepareResources`, request, prepared),
    unprepare: method(`${service}/NodeUnprepareResources`, request, unprepared),
  };
}

export function healthMethod(version: (typeof healthVersions)[number]) {
  const path = `/${version}.DRAResourceHealth/NodeWatchResources`;
  return method(path, message({}), message({ devices: list(1, healthReport) }));
}
