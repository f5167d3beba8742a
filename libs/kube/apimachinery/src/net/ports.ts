/** The default ports of the components. All but the guard's are Kubernetes' own. */
export const componentPorts = {
  kubeletHealth: 10_248,
  proxyMetrics: 10_249,
  kubelet: 10_250,
  /** Never served. */
  kubeletReadOnly: 10_255,
  proxyHealth: 10_256,
  controllerManager: 10_257,
  scheduler: 10_259,
  /** On every node with an address of its own. */
  guard: 10_261,
} as const;

export function isPort(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= 65_535;
}
