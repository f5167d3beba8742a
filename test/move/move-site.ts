// The machines of a move: the old cluster with its application and data, and new ones that reach it by SSH.
import { existsSync } from "node:fs";
import { cp, mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Test } from "tap";
import type { Disk } from "@triarch/lab";
import { localImage, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { commitFlags, copyContent, type ImageContent } from "../addons/images.ts";
import { postgresContent, postgresHome } from "../addons/operator-installs.ts";
import { patienceMs } from "../hosts/test-host.ts";
import type { HostLab } from "../lab/host-lab.ts";
import { type LabHost, quoted } from "../lab/lab-host.ts";
import { until } from "../support/until.ts";
import * as objects from "./distribution-objects.ts";
import { type Distribution, needsSourceCluster, SourceCluster } from "./source-cluster.ts";

/** A folder that all machines have. */
export const shared = "/srv/move";
const packages = ["rsync", "openssh-server", "openssh-client"];
const traefikChart = process.env["TRIARCH_TRAEFIK_CHART"];
const volumePath = "/var/lib/rancher/k3s/storage/pvc-data_shop_data-db-0";
const rowCount = 1_000;

export async function needsMoveSite(): Promise<string | false> {
  return existsSync(postgresHome) ? needsSourceCluster() : "there is no PostgreSQL (Debian package postgresql-15)";
}

export class MoveSite {
  readonly old: SourceCluster;
  readonly #lab: HostLab;
  readonly #prepare: (disk: Disk) => Promise<void>;

  private constructor(lab: HostLab, old: SourceCluster, prepare: (disk: Disk) => Promise<void>) {
    this.#lab = lab;
    this.old = old;
    this.#prepare = prepare;
  }

  /** @param flags the values of k3s's `--kube-apiserver-arg` */
  static async start(lab: HostLab, distribution: Distribution, flags: readonly string[] = []): Promise<MoveSite> {
    const folder = join(lab.lab.folder, "move");
    const images = await writeSharedFiles(folder, distribution === "k3s" ? traefikChart : undefined);
    const helm = join((await condaPrograms("kubernetes-helm")) ?? "", "helm");
    const prepare = async (disk: Disk): Promise<void> => {
      await disk.share(folder, shared, "rw");
      await disk.share(helm, "/opt/bin/helm");
      await disk.write("/root/.ssh/id_ed25519", await readFile(join(folder, "key"), "utf8"));
      await disk.write("/root/.ssh/authorized_keys", await readFile(join(folder, "key.pub"), "utf8"));
      await disk.write("/root/.ssh/config", "StrictHostKeyChecking accept-new\nLogLevel error\n");
    };
    const site = new MoveSite(lab, await SourceCluster.start(lab, distribution, { packages, prepare }, flags), prepare);
    await site.#buildImages(images);
    await site.#installApplication();
    await (distribution === "k3s"
      ? site.#installK3s("traefik" in images, flags)
      : site.old.apply(objects.kubeadmObjects));
    return site;
  }

  /** `sN`, with the images of the old cluster. */
  async addMachine(number: number): Promise<LabHost> {
    const host = await this.#lab.addHost(`s${number}`, `192.0.2.1${number}`, { packages, prepare: this.#prepare });
    await host.run(`docker load --input ${shared}/images.tar`);
    return host;
  }

  /** Waits until the application's node port on `host` prints the rows that the old cluster wrote. */
  async awaitRows({ address }: LabHost, greeting: string, port = 30_080): Promise<void> {
    const wanted = `${greeting} ${rowCount}|${(rowCount * (rowCount + 1)) / 2}`;
    const probe = async (): Promise<true> => {
      const text = await this.#lab.lab.router.run(`curl --noproxy '*' -fsSm5 http://${address}:${port}/cgi-bin/rows`);
      if (text.trim() !== wanted) throw new Error(text);
      return true;
    };
    await until(`the rows at ${address}:${port}`, 2 * patienceMs, probe, 1_000);
  }

  /** On a server of the moved k3s cluster. */
  async expectBuiltIns(t: Test, server: LabHost): Promise<void> {
    const inShop = (...args: string[]) => server.kubectl("-n", "shop", ...args);
    await this.awaitRows(server, "hello", 8_080);
    t.notMatch(
      await inShop("get", "service/web", "-o", "jsonpath={.status}"),
      this.old.host.address,
      "the load balancer",
    );
    if (traefikChart !== undefined) await this.awaitRows(server, "hello", 80);
    const count = ["psql", "-h", "db.shop.svc.cluster.local", "-Atc", "select count(*) from orders"];
    t.equal(await inShop("exec", "deployment/web", "--", ...count), String(rowCount), "DNS");
    t.match(await server.kubectl("get", "--raw", "/apis/metrics.k8s.io/v1beta1"), "NodeMetrics", "metrics");
    t.match(await server.kubectl("get", "node/old", "--show-labels"), "disk=ssd", "the node keeps its labels");
    await inShop("scale", "statefulset/db", "--replicas=2");
    const phase = () => inShop("get", "pvc/data-db-1", "-o", "jsonpath={.status.phase}");
    await until("a new local-path volume", patienceMs, async () => (await phase()) === "Bound" || undefined);
    await inShop("scale", "statefulset/db", "--replicas=1");
    await inShop("wait", "pod/db-1", "--for=delete", "--timeout=90s");
  }

  async #buildImages(images: Readonly<Record<string, readonly [string, ImageContent]>>): Promise<void> {
    await until("the node's own image", patienceMs, () => this.old.run(`docker image inspect ${localImage}`));
    for (const [folder, [tag, content]] of Object.entries(images)) {
      await this.old.run(`id=$(docker create ${localImage})
        docker cp ${shared}/images/${folder}/. $id:/
        docker commit ${quoted(commitFlags(content))} $id ${tag}
        docker rm $id`);
    }
    const tags = Object.values(images).map(([tag]) => tag);
    await this.old.run(`docker save --output ${shared}/images.tar ${tags.join(" ")}`);
  }

  async #installApplication(): Promise<void> {
    const { old } = this;
    await old.run(`mkdir -m 777 -p ${volumePath}`);
    await old.apply([objects.localPathClass, objects.provisionedVolume("data-db-0", { local: { path: volumePath } })]);
    await old.run(`helm install shop ${shared}/shop --namespace shop --create-namespace`);
    const sql = `create table orders as select generate_series(1, ${rowCount}) as id; checkpoint`;
    const fill = `docker exec -e PGPASSWORD=sesame $(docker ps --quiet --filter name=_db_db-0) psql -h 127.0.0.1 -c "$SQL"`;
    await until("the database", 2 * patienceMs, () => old.run(fill, { SQL: sql }), 2_000);
    await this.awaitRows(old.host, "hello");
  }

  async #installK3s(hasTraefik: boolean, flags: readonly string[]): Promise<void> {
    const { old } = this;
    const releases = [["shop", "shop", "web"], ...(hasTraefik ? [["traefik", "kube-system", "traefik"]] : [])];
    if (hasTraefik) {
      const image = "--set image.registry=docker.io,image.repository=test/traefik,image.tag=v3.7.1";
      await old.run(`helm install traefik ${shared}/traefik --namespace kube-system ${image}`);
    }
    await old.apply(objects.k3sDefinitions);
    await old.kubectl("wait", "crd", "--all", "--for=condition=Established");
    await old.kubectl("patch", "node/old", "--type=merge", "-p", JSON.stringify(objects.k3sNodePatch));
    const nodeArguments = JSON.stringify(["server", ...flags.flatMap((flag) => ["--kube-apiserver-arg", flag])]);
    await old.kubectl("annotate", "--overwrite", "node/old", `k3s.io/node-args=${nodeArguments}`);
    for (const [release = "", namespace = "", service = ""] of releases) {
      await old.apply([...objects.helmChartObjects(release, namespace), objects.serviceLb(namespace, service)]);
      const balanced = {
        metadata: { finalizers: ["service.kubernetes.io/load-balancer-cleanup"] },
        status: { loadBalancer: { ingress: [{ ip: old.host.address }] } },
      };
      await old.kubectl(
        "-n",
        namespace,
        "patch",
        `service/${service}`,
        "--subresource=status",
        "-p",
        JSON.stringify(balanced),
      );
    }
    await old.apply(objects.k3sObjects);
  }
}

/** @returns the images, by their folders */
async function writeSharedFiles(folder: string, chart: string | undefined) {
  await mkdir(folder, { recursive: true });
  await runCommand("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(folder, "key")], { platform });
  await cp(join(import.meta.dirname, "fixtures/shop"), join(folder, "shop"), { recursive: true });
  const images: Record<string, readonly [tag: string, content: ImageContent]> = {
    postgres: ["test/postgres:15", await postgresContent(join(folder, "passwd"))],
  };
  if (chart !== undefined) {
    await cp(chart, join(folder, "traefik"), { recursive: true });
    const programs = { "/usr/local/bin/traefik": join((await condaPrograms("traefik=3.7.1")) ?? "", "traefik") };
    images["traefik"] = ["test/traefik:v3.7.1", { programs, instructions: ['ENTRYPOINT ["traefik"]'] }];
  }
  for (const [name, [, content]] of Object.entries(images)) {
    await mkdir(join(folder, "images", name), { recursive: true });
    await copyContent(content, join(folder, "images", name));
  }
  return images;
}
