// Three applications that write all the time: PostgreSQL, SQLite, and a folder of uploads that are named by their hash.
// One failed liveness probe restarts a container. Each first logs a digest of its volume, on its machine.
import { join } from "node:path";
import type { ImageContent } from "../addons/images.ts";
import { postgresContent, postgresHome } from "../addons/operator-installs.ts";
import { until } from "../support/until.ts";
import { dataDir, type LabHost } from "./lab-host.ts";

export const claims = { db: "data-db-0", notes: "notes", uploads: "uploads" } as const;
export type Application = keyof typeof claims;
export const applications = Object.keys(claims) as Application[];
export const sqlite = "/usr/bin/sqlite3";
/** Of the files in the current folder. */
export const digestScript = "find . -type f | LC_ALL=C sort | xargs -r sha256sum | sha256sum | cut -c1-64";

const image = "example.com/shop:1";
const [patienceMs, pollMs] = [420_000, 2_000];

export async function shopImages(folder: string): Promise<Record<string, ImageContent>> {
  const content = await postgresContent(join(folder, "passwd"));
  const amcheck = `${postgresHome}/lib/amcheck.so`;
  return { [image]: { ...content, programs: { ...content.programs, [amcheck]: amcheck, "/bin/sqlite3": sqlite } } };
}

/** In both databases, one transaction adds a row and counts it. */
const programs: Record<Application, string> = {
  db: `
    [ -e pg ] || initdb --data-checksums --no-sync pg
    (until psql -c "create table if not exists rows (id serial primary key, pad text)" \
        -c "create table if not exists total as select 0 as count"; do sleep 1; done
      echo "with added as (insert into rows (pad) values (repeat(md5(random()::text), 30)))
        update total set count = count + 1 \\watch 0.05" | psql >/dev/null) &
    rm -f pg/postmaster.pid
    exec postgres -D pg -k /tmp`,
  notes: `
    sqlite3 notes.db "pragma journal_mode = wal; create table if not exists rows (id integer primary key, pad);
      create index if not exists pads on rows (pad); create table if not exists total as select 0 as count"
    while sleep 0.1; do
      echo "begin immediate; insert into rows (pad) values (randomblob(900)); update total set count = count + 1; commit;"
    done | sqlite3 -cmd ".timeout 60000" notes.db`,
  uploads: `
    mkdir -p photos
    while sleep 0.5; do
      head -c 20000 /dev/urandom >partial && sync partial && mv partial photos/$(sha256sum <partial | cut -c1-64)
    done`,
};

/** Each fails unless the data is consistent, and prints the number of writes. */
const checks: Record<Application, string> = {
  db: `pg_amcheck --install-missing --heapallindexed postgres
    psql -Atc "select count from total where count = (select count(*) from rows)" | grep .`,
  notes: `query() { sqlite3 -cmd ".timeout 60000" notes.db "$1"; }
    [ "$(query 'pragma integrity_check')" = ok ]
    query "select count from total where count = (select count(*) from rows)" | grep .`,
  uploads: `cd photos; ls >/tmp/names; sed 's/.*/&  &/' /tmp/names | sha256sum -c -s; wc -l </tmp/names`,
};

function podOf(name: string, application: Application, claim: string | undefined) {
  const start = `echo ${name} $(${digestScript}) >>/machine/starts.log; echo ok >/tmp/index.html; httpd -p 8080 -h /tmp`;
  const probe = { httpGet: { port: 8080 }, periodSeconds: 1, timeoutSeconds: 1 };
  const apart = { topologyKey: "kubernetes.io/hostname", labelSelector: {} };
  const container = {
    name: "main",
    image,
    workingDir: "/data",
    command: ["sh", "-ec", start + programs[application]],
    env: [{ name: "PGHOST", value: "/tmp" }],
    startupProbe: { ...probe, failureThreshold: 300 },
    livenessProbe: { ...probe, failureThreshold: 1 },
    volumeMounts: [
      { name: "data", mountPath: "/data" },
      { name: "machine", mountPath: "/machine" },
    ],
  };
  const volumes = [
    { name: "machine", hostPath: { path: "/var/tmp" } },
    ...(claim === undefined ? [] : [{ name: "data", persistentVolumeClaim: { claimName: claim } }]),
  ];
  const affinity = {
    podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: apart }] },
  };
  return {
    metadata: { name, labels: { app: name } },
    spec: { terminationGracePeriodSeconds: 2, containers: [container], volumes, affinity },
  };
}

function objectsOf(name: Application): object[] {
  const claimSpec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "500Mi" } } };
  const { metadata, spec } = podOf(name, name, name === "db" ? undefined : claims[name]);
  const { labels } = metadata;
  const pods = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } };
  const controller = { apiVersion: "apps/v1", metadata: { name } };
  if (name === "db") {
    const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: claimSpec }];
    return [{ ...controller, kind: "StatefulSet", spec: { ...pods, volumeClaimTemplates } }];
  }
  return [
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name }, spec: claimSpec },
    { ...controller, kind: "Deployment", spec: { ...pods, strategy: { type: "Recreate" } } },
  ];
}

/** The namespace `shop`, through one server. */
export class Shop {
  readonly #via: LabHost;

  constructor(via: LabHost) {
    this.#via = via;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.#via.kubectl("-n", "shop", ...args);
  }

  async deploy(): Promise<void> {
    await this.kubectl("create", "namespace", "shop");
    await this.#apply(applications.flatMap(objectsOf));
  }

  /** A second PostgreSQL, in the pod and on the claim of that name. */
  startDatabase(name: string): Promise<void> {
    return this.#apply([{ apiVersion: "v1", kind: "Pod", ...podOf(name, "db", name) }]);
  }

  /** A field of the application's pod. */
  field(name: string, path: string): Promise<string> {
    return this.kubectl("get", "pods", "-l", `app=${name}`, "-o", `jsonpath={.items[*]${path}}`);
  }

  async exec(name: string, script: string): Promise<string> {
    return this.kubectl("exec", await this.field(name, ".metadata.name"), "--", "sh", "-ec", script);
  }

  /** Waits for the database. */
  async sql(statement: string, name = "db"): Promise<string> {
    await until(`${name} to accept connections`, patienceMs, () => this.exec(name, "pg_isready"), pollMs);
    return this.exec(name, `psql -Atc "${statement}"`);
  }

  /** Waits for the application, and runs its own check once. @returns how many writes it has */
  async check(name: Application): Promise<number> {
    const isSetUp = { db: "psql -c 'table total'", notes: "ls notes.db-wal", uploads: "ls photos/*" }[name];
    await until(`${name} to run`, patienceMs, () => this.exec(name, isSetUp), pollMs);
    return Number(await this.exec(name, checks[name]));
  }

  async #apply(items: readonly object[]): Promise<void> {
    const MANIFEST = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await this.#via.run('kubectl -n shop apply -f - <<<"$MANIFEST"', { KUBECONFIG: `${dataDir}/kubeconfig`, MANIFEST });
  }
}

/** `NAME DIGEST` for each container that has started on these machines. */
export async function startsOn(hosts: readonly LabHost[]): Promise<string[]> {
  const logs = await Promise.all(hosts.map((host) => host.run("cd /var/tmp; [ ! -e starts.log ] || cat starts.log")));
  return logs.join("\n").match(/.+/g) ?? [];
}
