// Argo CD keeps an application as a Git repository has it, through a failover and a restore.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { networks } from "@triarch/host-files";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { AddOnCluster, addOnTimeoutMs as timeout, eventually } from "./add-on-cluster.ts";
import { startGitServer } from "./git-server.ts";
import { addOnProgram, imagesIn, needsAddOns, type ImageContent } from "./images.ts";

const missing =
  needsAddOns("argocd", "argocd-git-verify", "argocd.yaml") || (await needs(needsContainers(), needsKubectl()));
const redis = missing === false ? await condaPrograms("redis-server") : undefined;
const skip = missing || (redis === undefined && "needs micromamba");
const application = ["-n", "argocd", "application", "shop"];

const applicationOf = (repository: string): string => `
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: shop}
spec: {sourceRepos: ["*"], destinations: [{server: "*", namespace: shop}]}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop}
spec:
  project: shop
  source: {repoURL: "${repository}", targetRevision: main, path: .}
  destination: {server: "https://kubernetes.default.svc", namespace: shop}
  syncPolicy: {automated: {prune: true, selfHeal: true}}
`;

const deployment = (version: string): string => `
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${version}}
spec:
  selector: {matchLabels: {app: ${version}}}
  template:
    metadata: {labels: {app: ${version}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "triarch/busybox:local", command: [sleep, "3000"]}]
`;

/** One program serves as every component, by the name that it is called by. */
async function argoImage({ cluster }: AddOnCluster): Promise<ImageContent> {
  const scripts = cluster.file("argocd-scripts");
  await mkdir(scripts);
  for (const part of ["application-controller", "applicationset-controller", "repo-server"]) {
    const script = `#!/bin/sh\nARGOCD_BINARY_NAME=argocd-${part} exec argocd "$@"\n`;
    await writeFile(join(scripts, `argocd-${part}`), script, { mode: 0o755 });
  }
  const verify = await readFile(addOnProgram("argocd-git-verify"));
  await writeFile(join(scripts, "git-verify-wrapper.sh"), verify, { mode: 0o755 });
  const gitHelpers = (await runCommand("git", ["--exec-path"], { platform })).trim();
  const git = [join(gitHelpers, "git"), join(gitHelpers, "git-remote-http")];
  return {
    programs: {
      "/usr/local/bin/argocd": addOnProgram("argocd"),
      ...Object.fromEntries(git.map((path) => [path, path])),
    },
    files: { "/usr/local/bin": scripts },
    instructions: [
      `ENV PATH=/usr/local/bin:/bin:${gitHelpers} HOME=/home/argocd`,
      "ENV ARGOCD_GPG_ENABLED=false AWS_EC2_METADATA_DISABLED=true",
      "USER 999",
    ],
  };
}

async function install(site: AddOnCluster): Promise<void> {
  const given = await readFile(addOnProgram("argocd.yaml"), "utf8");
  const manifest = given.replace(/(imagePullPolicy:) Always/g, "$1 IfNotPresent");
  // It finds its libraries relative to itself.
  const server = join(redis ?? "", "redis-server");
  const redisImage = { programs: { [server]: server }, instructions: [`ENTRYPOINT ["${server}"]`] };
  for (const tag of imagesIn(manifest))
    await site.buildImage(tag, tag.includes("redis") ? redisImage : await argoImage(site));
  await site.createNamespace("argocd");
  await site.apply("argocd", manifest);
  await site.untilField(["-n", "argocd", "deployments,statefulsets"], ".items[*].status.readyReplicas", "1 1 1 1");
}

t.setTimeout(timeout);
await t.test("Argo CD", { skip, timeout }, async (t) => {
  const site = await AddOnCluster.start(t, 2);
  const repository = site.cluster.file("repository");
  const git = await startGitServer(repository, `${networks.nodePrefix}.1`);
  t.teardown(() => git.close());
  await install(site);
  await site.createNamespace("shop");

  const untilSynced = async (version: string): Promise<void> => {
    const revision = (await runCommand("git", ["-C", repository, "rev-parse", "HEAD"], { platform })).trim();
    // Argo CD would otherwise look at the repository only every three minutes. A look fails while its repository server
    // is starting, as after the restore, so the request is repeated.
    await eventually(`Argo CD to see ${revision}`, async () => {
      await site.kubectl("annotate", "--overwrite", ...application, "argocd.argoproj.io/refresh=normal");
      const seen = await site.kubectl("get", ...application, "-o", "jsonpath={.status.sync['revision', 'status']}");
      return [`${revision} Synced`, `${revision} OutOfSync`].includes(seen) || undefined;
    });
    await site.untilField(application, ".status.sync['revision', 'status']", `${revision} Synced`);
    await site.untilField(application, ".status.health.status", "Healthy");
    const found = await site.kubectl("-n", "shop", "get", "deployments", "-o", "jsonpath={.items[*].metadata.name}");
    t.equal(found, version, `${version} is deployed, and the version before it is pruned`);
  };
  const release = async (version: string): Promise<void> => {
    await git.commit("shop.yaml", deployment(version));
    await site.apply("argocd", applicationOf(git.url));
    await untilSynced(version);
  };

  await release("first");
  await site.killLeader(t);
  t.comment("its watches have survived: it repairs a deletion by itself");
  await site.kubectl("-n", "shop", "delete", "deployment", "first");
  await site.untilField(["-n", "shop", "deployment", "first"], ".status.readyReplicas", "1");
  await release("second");

  await site.restore(t, () => release("later"));
  t.comment("it applies the commit that was made after the snapshot again");
  await untilSynced("later");
  await release("restored");
});
