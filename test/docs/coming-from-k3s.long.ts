// Executes every block of docs/guides/coming-from-k3s.md on one machine of the lab, with a real registry and Traefik.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { withBusyboxArchive } from "@triarch/machine";
import { traefikImage } from "../../libs/control/apiserver/src/manifests/traefik.ts";
import { healthy } from "../hosts/servers.ts";
import { patienceMs } from "../hosts/test-host.ts";
import { openFirewall } from "../lab/firewalls.ts";
import { HostLab } from "../lab/host-lab.ts";
import { LabRegistry, needsRegistry } from "../lab/registry.ts";
import { needsTraefik, traefikArchive } from "../lab/traefik.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { GuideReader } from "./guide-reader.ts";

const timeout = 1_200_000;
const skip = await needs(needsLab(), needsKubectl(), needsRegistry(), needsTraefik());

t.setTimeout(timeout);
t.test("one rented machine, set up like k3s", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const host = await lab.addHost("s1", "192.0.2.11", { firewall: "ufw" });
  await openFirewall(host, "ufw");
  const registry = await LabRegistry.start(lab.lab);
  await registry.push(await traefikArchive(lab), traefikImage.replace("docker.io/", ""));
  await withBusyboxArchive({ busybox: { Cmd: ["sh"], Env: ["PATH=/bin"] } }, (archive) =>
    registry.push(archive, "library/busybox:1.37"),
  );

  const guide = new GuideReader("coming-from-k3s.md");
  let output = await guide.follow(host, "MIRROR=", { values: { MIRROR: `http://${registry.host}` } });
  for (const part of ["service install", "kubectl apply", "curl", "coredns-custom"])
    output += `\n${await guide.follow(host, part)}`;
  t.same(guide.unfollowed, [], "every block has been executed");
  t.comment("%s", output);
  t.equal(output.match(/^moved$/gm)?.length, 3, "through Traefik, its own load balancer, and a rewritten name");
  t.equal(await host.kubectl("get", "node", "s1", "-o", "jsonpath={.status.capacity.pods}"), "200");
  t.equal(await host.run("cat /srv/volumes/*/pvc-*/index.html"), "moved");

  const visit = `curl --noproxy '*' -fsSkm3 --resolve site.example.com:443:${host.machine.publicAddress} https://site.example.com/`;
  t.match(await lab.lab.router.run(visit), "moved", "an outsider reaches it on the public address");
  await host.machine.reboot();
  t.match(await until("the site after a reboot", patienceMs, () => lab.lab.router.run(visit)), "moved");
  await healthy(host, 1);
});
