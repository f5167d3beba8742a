// Paths, names, rights, passwords and the operator's agreement.
import t from "tap";
import { backupRoutes, fileRestore, localPath, type PersistentVolume } from "@triarch/apimachinery";
import {
  encodeRecord,
  policyOfSpec,
  volumeBackupsOf,
  volumeSourcesAfter,
  withVolumeAgreement,
} from "../../src/index.ts";
import type { BackupSpec } from "../../src/index.ts";
import { allowsResticRequest, rightThrough, type Right } from "../../src/volumes/authorization.ts";
import { copiesIn, copyName, parseResticTarget, parseRoute } from "../../src/volumes/names.ts";
import { derivedPassword } from "../../src/volumes/passwords.ts";
import { parseCommit } from "../../src/volumes/saved-records.ts";

const [id, repository] = ["ab".repeat(32), "shop/db/pv-1"];
const policy = (spec: BackupSpec) => policyOfSpec(spec, "/data/snapshots");
const s3 = { url: "s3://vault" };

t.test("every segment of a path is validated", async (t) => {
  const restic = backupRoutes.restic(repository);
  t.same(parseRoute(backupRoutes.claim("shop/db")), { kind: "claim", claim: "shop/db" });
  t.same(parseRoute(backupRoutes.copies(repository)), { kind: "copies", repository });
  t.match(parseRoute(`${restic}/data/${id}`), { repository, target: { kind: "object", type: "data", id } });
  t.match(parseRoute(`${restic}/locks/`), { target: { kind: "list", type: "locks" } });
  const below = [
    "",
    "data",
    "config/",
    "password.age",
    `data/${id}/`,
    `data/ab/${id}`,
    `data/${id.toUpperCase()}`,
    "data/..",
    `../${id}`,
  ];
  const others = [
    "shop",
    "shop/",
    "../db",
    "shop/../pv/access",
    "shop/%2e%2e/pv/access",
    "shop//pv/access",
    ".incoming/a/b/access",
    repository,
    `${repository}/access/`,
    `${repository}/other/config`,
  ];
  for (const path of [
    ...below.map((rest) => `${restic}/${rest}`),
    ...others.map((rest) => `${backupRoutes.prefix}/${rest}`),
  ])
    t.equal(parseRoute(path), undefined, path);
});

t.test("a marker's name holds the copy, and the time of receipt orders it", async (t) => {
  const older = { snapshot: id, atMs: 900, isPoint: false, sizeBytes: 0, receivedAtMs: 999 };
  const newer = { snapshot: "c".repeat(64), atMs: 5, isPoint: true, sizeBytes: 2 ** 50, receivedAtMs: 1_000 };
  t.same(copiesIn([copyName(older), "config", "copy-1", copyName(newer)]), [newer, older]);
});

t.test("a commit is validated", async (t) => {
  const commit = { snapshot: id, atMs: 5, currentAtMs: 6, isPoint: true, sizeBytes: 0 };
  t.strictSame(parseCommit({ ...commit, location: "elsewhere" }, 10), commit);
  for (const change of [
    { snapshot: "../config" },
    { atMs: -1 },
    { atMs: 7 },
    { currentAtMs: 70_000 },
    { sizeBytes: 0.5 },
    { isPoint: 1 },
  ])
    t.throws(() => parseCommit({ ...commit, ...change }, 10), /a commit needs|in the future/, JSON.stringify(change));
});

t.test("a node's rights follow from its volumes", async (t) => {
  const volume = (annotations: Record<string, string> = {}): PersistentVolume => ({
    metadata: {
      name: "pv-1",
      annotations: {
        "pv.kubernetes.io/provisioned-by": localPath.provisioner,
        "volume.kubernetes.io/selected-node": "a",
        ...annotations,
      },
    },
    spec: { claimRef: { namespace: "shop", name: "db" } },
  });
  const restoring = (source: object) =>
    volume({ [fileRestore.requestAnnotation]: JSON.stringify({ id: "r", source }) });
  const other = "shop/old/pv-0";
  t.equal(rightThrough(volume(), "a", repository), "append");
  t.equal(rightThrough(volume(), "b", repository), undefined);
  t.equal(rightThrough(volume(), "a", "shop/earlier-claim/pv-1"), undefined);
  t.equal(rightThrough(volume({ "pv.kubernetes.io/provisioned-by": "csi" }), "a", repository), undefined);
  t.equal(rightThrough(restoring({ kind: "backup", repository: other }), "a", other), "read");
  t.equal(rightThrough(restoring({ kind: "backup", repository: other }), "b", other), undefined);
  t.equal(rightThrough(restoring({ kind: "upload", repository: other }), "a", other), undefined);
});

t.test("what each right can change", async (t) => {
  const paths = ["config", "data/", ...["data", "index", "keys", "locks", "snapshots"].map((type) => `${type}/${id}`)];
  const changed = (right: Right, method: string) =>
    paths
      .filter((path) => allowsResticRequest(right, method, parseResticTarget(path)!))
      .map((path) => path.split("/")[0]);
  t.same(
    ["POST", "DELETE", "PUT"].map((method) => changed("read", method)),
    [[], [], []],
  );
  t.same(
    ["POST", "DELETE", "PUT"].map((method) => changed("append", method)),
    [["data", "index", "locks", "snapshots"], ["locks"], []],
  );
  t.same(changed("prune", "DELETE"), ["data", "index", "locks", "snapshots"]);
});

t.test("a password depends on the key, the cluster and the repository, and never changes", async (t) => {
  const volumeKeys = [0, 1].map((byte) => ({ name: `k${byte}`, secret: Buffer.alloc(32, byte).toString("base64") }));
  const of = (key: string, clusterId: string, name: string) =>
    derivedPassword({ volumeKeys }, [key], { clusterId, repository: name });
  t.equal(of("k0", "c0ffee", repository), "9a224c325828a160191f9a920005ec630ec055af0fa862160e22666a558ef722");
  t.equal(new Set([of("k0", "a", "r"), of("k1", "a", "r"), of("k0", "b", "r"), of("k0", "a", "s")]).size, 4);
  t.equal(of("lost", "a", "r"), undefined);
});

t.test("volumes are saved only to a bucket or a shared folder, and with agreement", async (t) => {
  const of = (spec: BackupSpec, isDirectoryRemote?: boolean) => {
    const leader = isDirectoryRemote === undefined ? undefined : { member: "s1", isDirectoryRemote };
    const { location, reason } = volumeBackupsOf({ policy: policy(spec), leader }, { ownDirectory: "/data/snapshots" });
    return location ?? reason;
  };
  t.equal(of({ s3, directory: "/mnt", volumes: true }, true), s3.url);
  t.same(
    [true, false, undefined].map((isRemote) => of({ directory: "/mnt", volumes: true }, isRemote)),
    ["/mnt", "noDestination", "/mnt"],
  );
  t.same([of({ s3 }), of({ s3, volumes: false })], ["notAgreed", "declined"]);
  for (const spec of [{}, { directory: "/data/snapshots" }, { s3, stopped: true }])
    t.equal(of({ ...spec, volumes: true }), "noDestination");

  const agreed = (wanted: BackupSpec, current?: BackupSpec) =>
    withVolumeAgreement(policy(wanted), current && policy(current)).volumes;
  t.same([agreed({ s3 }), agreed({ directory: "/mnt" }, {}), agreed({})], [true, true, undefined]);
  t.equal(agreed({ s3, keep: 3 }, { s3 }), undefined, "a bucket of an earlier release");
  t.same(
    [agreed({ s3 }, { volumes: false }), agreed({ s3, volumes: false }), agreed({ s3, volumes: true }, { s3 })],
    [false, false, true],
  );
});

t.test("a restore adds its origin and the original's destination to the sources", async (t) => {
  const origin = { kind: "directory", path: "/usb" } as const;
  const policies = [encodeRecord(policy({ s3, volumes: true })), encodeRecord(policy({ directory: "/unused" }))];
  const first = volumeSourcesAfter({ clusterId: "one", origin, policies, earlier: undefined });
  t.same(
    first.sources,
    [origin, { kind: "bucket", s3 }].map((destination) => ({ destination, clusterId: "one" })),
  );
  const earlier = encodeRecord(first);
  t.same(volumeSourcesAfter({ clusterId: "one", origin, policies, earlier }), first);
  const ofCopy = volumeSourcesAfter({ clusterId: "two", origin, policies: [], earlier });
  t.same(ofCopy.sources, [{ destination: origin, clusterId: "two" }, ...first.sources]);
});
