// The `grpc_server_*` metrics. Every call updates all three, so their labels are formatted once per method.
import { Buckets, familyHead, labelText, sampleText, type Family, type Registry } from "@triarch/telemetry";
import type { Method } from "./grpc-server.ts";
import { grpcCodes } from "./status.ts";

/** Status code names as gRPC's own interceptors write them. */
const codeNames = new Map<number, string>(
  Object.entries(grpcCodes).map(([name, code]) => [
    code,
    code === grpcCodes.ok ? "OK" : name.charAt(0).toUpperCase() + name.slice(1),
  ]),
);
const typeNames = { unary: "unary", serverStream: "server_stream", bidi: "bidi_stream" } as const;
const durationBounds = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 7];

const started: Family = { name: "grpc_server_started_total", type: "counter", help: "started calls, by method" };
const handled: Family = {
  name: "grpc_server_handled_total",
  type: "counter",
  help: "completed calls, by method and status",
};
const duration: Family = {
  name: "grpc_server_handling_seconds",
  type: "histogram",
  help: "time from a call's headers to its status",
};

interface MethodSeries {
  readonly labels: string;
  startedCalls: number;
  readonly handledByCode: Map<number, number>;
  readonly seconds: Buckets;
}

export class CallMetrics {
  readonly #byPath = new Map<string, MethodSeries>();
  /** Shared by all paths that are not served, so that clients cannot create series. */
  readonly #unknown = newSeries("unknown", "unknown", "unknown");

  constructor(registry: Registry, methods: ReadonlyMap<string, Pick<Method, "kind">>) {
    for (const [path, { kind }] of methods) {
      const [, service = "", method = ""] = path.split("/");
      this.#byPath.set(path, newSeries(service, method, typeNames[kind]));
    }
    registry.addCollector((commonLabels) => this.#text(commonLabels));
  }

  started(path: string): void {
    this.#seriesOf(path).startedCalls += 1;
  }

  finished(path: string, code: number, seconds: number): void {
    const series = this.#seriesOf(path);
    series.handledByCode.set(code, (series.handledByCode.get(code) ?? 0) + 1);
    series.seconds.observe(seconds);
  }

  #seriesOf(path: string): MethodSeries {
    return this.#byPath.get(path) ?? this.#unknown;
  }

  #text(commonLabels: string): string {
    const suffix = commonLabels === "" ? "" : `,${commonLabels}`;
    const startedLines = [familyHead(started)];
    const handledLines = [familyHead(handled)];
    const durationLines = [familyHead(duration)];
    for (const { labels, startedCalls, handledByCode, seconds } of [...this.#byPath.values(), this.#unknown]) {
      if (startedCalls === 0) continue;
      startedLines.push(sampleText(started.name, labels + suffix, startedCalls));
      for (const [code, calls] of handledByCode) {
        const codeLabel = labelText({ grpc_code: codeNames.get(code) ?? code });
        handledLines.push(sampleText(handled.name, `${labels},${codeLabel}${suffix}`, calls));
      }
      durationLines.push(seconds.text(duration.name, labels + suffix));
    }
    return [...startedLines, ...handledLines, ...durationLines].join("");
  }
}

function newSeries(service: string, method: string, type: string): MethodSeries {
  return {
    labels: labelText({ grpc_service: service, grpc_method: method, grpc_type: type }),
    startedCalls: 0,
    handledByCode: new Map(),
    seconds: new Buckets(durationBounds),
  };
}
