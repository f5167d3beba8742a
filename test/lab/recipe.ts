// What the recipes share: servers that have the images of a guide, and a reader who follows it.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { localImage } from "@triarch/machine";
import { commitFlags, copyContent, type ImageContent } from "../addons/images.ts";
import { GuideReader } from "../docs/guide-reader.ts";
import type { HostLab, HostShape } from "./host-lab.ts";
import { quoted, type LabHost } from "./lab-host.ts";

const sharedFolder = "/srv/recipe";

export class Recipe {
  /** On the outer machine. The lab's machines can read it. */
  readonly folder: string;
  readonly reader: GuideReader;
  readonly #lab: HostLab;
  readonly #images: (readonly [tag: string, content: ImageContent])[] = [];

  private constructor(lab: HostLab, guide: string) {
    this.#lab = lab;
    this.folder = join(lab.lab.folder, "recipe");
    this.reader = new GuideReader(guide);
  }

  /** @param guide a file in docs/guides */
  static async of(lab: HostLab, guide: string, images: Readonly<Record<string, ImageContent>>): Promise<Recipe> {
    const recipe = new Recipe(lab, guide);
    for (const [tag, content] of Object.entries(images)) {
      const root = join(recipe.folder, `${recipe.#images.length}`);
      await mkdir(root, { recursive: true });
      await copyContent(content, root);
      recipe.#images.push([tag, content]);
    }
    return recipe;
  }

  /** A machine that has the package, and belongs to no cluster. */
  addMachine(name: string, address: string, shape: HostShape = {}): Promise<LabHost> {
    return this.#lab.addHost(name, address, { ...shape, prepare: (disk) => disk.share(this.folder, sharedFolder) });
  }

  /** Three servers. */
  async startCluster(): Promise<LabHost[]> {
    const first = await this.addServer(1);
    return [first, await this.addServer(2, first), await this.addServer(3, first)];
  }

  /** Founds a cluster with node failover, or joins that of `member`. */
  async addServer(number: number, member?: LabHost): Promise<LabHost> {
    const host = await this.addMachine(`s${number}`, `192.0.2.1${number}`);
    const flags = member
      ? `--join ${member.url} --token ${await member.triarch("token", "create", "--role", "server")}`
      : "--cluster-init --node-failover 10s";
    await host.run(`triarch service install server --worker ${flags}`);
    await this.loadImages(host);
    return host;
  }

  /** The lab has no registry. The images build on the one that a node creates when it first starts. */
  async loadImages(host: LabHost): Promise<void> {
    for (const [index, [tag, content]] of this.#images.entries()) {
      await host.run(`
        id=$(docker create ${localImage})
        docker cp ${sharedFolder}/${index}/. $id:/
        docker commit ${quoted(commitFlags(content))} $id ${tag}
        docker rm $id`);
    }
  }

  /** The lab has no internet, so the file that the guide's `curl` would fetch comes from `folder`. */
  async download(host: LabHost, name: string): Promise<void> {
    this.reader.take(`/${name}\n`);
    await host.upload(join(this.folder, name));
  }
}
