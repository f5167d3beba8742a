// A real mail server and a real Alertmanager on a lab's router. Alertmanager passes its alerts on to that mail server, so
// one mailbox shows what each of them got.
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { publicGateway, type SystemdLab } from "@triarch/lab";
import { condaPrograms } from "@triarch/test-support";
import { alertmanagerProgram } from "../addons/monitoring-chart.ts";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

const mailpit = await condaPrograms("mailpit");
export const withoutMailServer = mailpit === undefined && "needs micromamba";
const [smtp, mailApi, alertmanager] = [`${publicGateway}:2525`, `${publicGateway}:8025`, `${publicGateway}:9093`];
export const receiverUrls = {
  MAIL: `smtp://${smtp}?to=direct@example.com`,
  ALERTMANAGER: `alertmanager+http://${alertmanager}`,
};

export interface Mail {
  readonly subject: string;
  readonly text: string;
  readonly atMs: number;
}

export class Receivers {
  readonly #lab: SystemdLab;

  private constructor(lab: SystemdLab) {
    this.#lab = lab;
  }

  /** It ends with the lab. */
  static async withMailServer(lab: SystemdLab): Promise<Receivers> {
    const flags = ["--smtp", smtp, "--listen", mailApi, "--disable-version-check", "--smtp-disable-rdns"];
    const database = ["--database", join(lab.folder, "mail.db")];
    startProgram("env", [...lab.router.enter, join(mailpit ?? "", "mailpit"), ...flags, ...database]);
    const receivers = new Receivers(lab);
    await until("the mail server", 60_000, () => receivers.mails("direct"));
    return receivers;
  }

  async startAlertmanager(): Promise<void> {
    const folder = join(this.#lab.folder, "alertmanager");
    await mkdir(folder);
    const mail = {
      to: "alertmanager@example.com",
      send_resolved: true,
      headers: { subject: "{{ .Status }} {{ .CommonAnnotations.summary }}" },
      html: "",
      text: "{{ .CommonAnnotations.description }}",
    };
    const config = {
      global: { smtp_smarthost: smtp, smtp_from: "alertmanager@example.com", smtp_require_tls: false },
      route: { receiver: "mail", group_by: ["..."], group_wait: "1s", group_interval: "5s", repeat_interval: "24h" },
      receivers: [{ name: "mail", email_configs: [mail] }],
    };
    await writeFile(join(folder, "alertmanager.yml"), JSON.stringify(config));
    const flags = [
      "--config.file=alertmanager.yml",
      "--storage.path=.",
      `--web.listen-address=${alertmanager}`,
      "--cluster.listen-address=",
    ];
    startProgram("env", [...this.#lab.router.enter, alertmanagerProgram, ...flags], { cwd: folder });
    await until("Alertmanager", 60_000, () => this.#get(`${alertmanager}/-/ready`));
  }

  /** Oldest first. */
  async mails(box: "direct" | "alertmanager"): Promise<Mail[]> {
    const { messages } = JSON.parse(await this.#get(`${mailApi}/api/v1/search?limit=500&query=to:${box}@`)) as {
      messages: { Subject: string; Snippet: string; Created: string }[];
    };
    return messages
      .map(({ Subject, Snippet, Created }) => ({ subject: Subject, text: Snippet, atMs: Date.parse(Created) }))
      .reverse();
  }

  #get(url: string): Promise<string> {
    return this.#lab.router.run('curl -fsS -m 10 "http://$1"', url);
  }
}
