// The verdicts of the drill on what a node responds. test/recovery/volume-status.long.ts has real nodes.
import { Readable } from "node:stream";
import t from "tap";
import type { LocalClaim } from "@triarch/admin";
import { localPath, volumeAnnotations, volumeCopies } from "@triarch/apimachinery";
import type { ResourceRef } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import type { Progress } from "@triarch/reporting";
import { passwordsCheck, restorableClaims, verifyVolumes, type VolumeDrillContext } from "../src/volume-checks.ts";

const location = "/backups";
const copy = { snapshot: "s", atMs: 100, currentAtMs: 100, isPoint: true, location };
const done = (changes: object = {}) => ({ kind: "done", copy: { ...copy, ...changes }, comparedWith: "point" });
const progress = { step: (_title: string, run: (step: object) => unknown) => run({ detail: () => undefined }) };

/** @param lines by the name of a volume: the last line of its node. Without one, that node is down. */
async function drill(lines: Readonly<Record<string, object | undefined>>, deadline = new AbortController().signal) {
  const volumes = Object.keys(lines).map((name) => {
    const annotations = {
      [volumeAnnotations.provisionedBy]: localPath.provisioner,
      [volumeAnnotations.selectedNode]: name,
      [volumeCopies.savedAnnotation]: JSON.stringify(copy),
    };
    const spec = { claimRef: { namespace: "a", name }, local: { path: "/v" } };
    return { metadata: { name, annotations }, spec, status: { phase: "Bound" } };
  });
  const nodes = Object.entries(lines).map(([name, line]) => ({
    metadata: { name, annotations: { [volumeCopies.reportAnnotation]: "{}" } },
    status: { conditions: [{ type: "Ready", status: line === undefined ? "Unknown" : "True" }] },
  }));
  const client = {
    list: async ({ resource }: ResourceRef) => ({ items: resource === "nodes" ? nodes : volumes }),
    transfer: async ({ path }: { path: string }) => {
      const text = `${JSON.stringify(lines[path.split("/")[4] ?? ""])}\n`;
      return { statusCode: 200, body: Readable.from([text.slice(0, 9), text.slice(9)], { objectMode: false }) };
    },
  } as unknown as VolumeDrillContext["client"];
  const { signal } = new AbortController();
  const context = { platform, client, location, progress: progress as unknown as Progress, signal, deadline };
  return verifyVolumes(await restorableClaims(client, location), context);
}

t.test("a copy passes only if its node has restored it, or a newer one", async (t) => {
  t.match(await drill({ x: done(), y: done({ snapshot: "t", atMs: 101 }) }), {
    checks: [{ result: "passed", detail: "2 of 2 restored: 2 compared with their points" }],
    unproven: undefined,
  });
  const failures = [
    [{ kind: "failed", message: "data/f differs" }, /a\/y \(data\/f differs\); 1 of 2 restored/],
    [done({ snapshot: "r", atMs: 99 }), /only an older one/],
    [{ kind: "progress", step: "restoring" }, /ended its response early/],
  ] as const;
  for (const [y, detail] of failures) t.match((await drill({ x: done(), y })).checks, [{ result: "failed", detail }]);
});

t.test("the volumes that were not reached are named", async (t) => {
  t.match(await drill({ x: done(), y: undefined }), {
    checks: [{ result: "passed", detail: "1 of 2" }, { result: "skipped" }],
    unproven: /a\/y \(y is not ready\)$/,
  });
  t.match(await drill({ x: done() }, AbortSignal.abort()), {
    checks: [{ result: "skipped" }],
    unproven: /a\/x \(the drill's time was over\)$/,
  });
});

t.test("a password that does not open fails the drill", async (t) => {
  const claims = ["x", "y"].map((name) => ({ claim: `a/${name}`, volume: "v" }) as LocalClaim);
  const open = async (name: string) =>
    name === "a/x/v/password.age" ? Buffer.from("secret\n") : Promise.reject(new Error("wrong key"));
  t.match(await passwordsCheck(claims, open), { result: "failed", detail: /for a\/y \(wrong key\)$/ });
  t.match(await passwordsCheck(claims.slice(0, 1), open), { result: "passed" });
});
