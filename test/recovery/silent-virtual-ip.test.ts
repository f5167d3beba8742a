// A cluster is rebuilt in a subnet to which its virtual IP does not belong.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { LightLab } from "@triarch/lab";
import { addHost } from "../hosts/light-host.ts";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl, needsNamespaces } from "../support/requirements.ts";

const timeout = 300_000;

t.setTimeout(timeout);
t.test(
  "a server names only an address that responds",
  { timeout, skip: await needs(needsNamespaces(), needsKubectl()) },
  async (t) => {
    const lab = await LightLab.create();
    t.teardown(() => lab.destroy());
    const [old, rebuilt] = [await addHost(lab, "s1", "192.0.2.11"), await addHost(lab, "s2", "198.51.100.12")];
    const [bundle, key] = [join(old.folder, "bundle"), join(old.folder, "key")];
    await old.start("server", "--cluster-init", "--runtime", "hollow", "--virtual-ip", "192.0.2.100");
    t.match((await old.run("ip", "address")).stdout, "192.0.2.100", "it is ready once it holds the address");
    await old.triarch("snapshot", "keygen", key);
    await old.triarch("snapshot", "save", bundle, "--bundle", "--key-file", key);
    await old.stop();

    await rebuilt.triarch("snapshot", "restore", bundle, "--key-file", key, "--advertise-address", rebuilt.address);
    t.match(await rebuilt.try("server", "--bind-address", rebuilt.address), {
      exitCode: 2,
      stderr: /is not served with --bind-address/,
    });
    const server = rebuilt.launch("server");
    await server.waitForOutput(" is ready", patienceMs);
    t.match(server.output(), /192\.0\.2\.100 does not respond[^]*is ready at https:\/\/198\.51\.100\.12:6443/);
    t.equal(await rebuilt.kubectl("get", "--raw", "/readyz"), "ok");
    t.notMatch(await rebuilt.triarch("kubeconfig"), "192.0.2.100");
    t.match((await rebuilt.try("token", "create")).stderr, "--join https://198.51.100.12:6443");

    await rebuilt.triarch("config", "set", "virtual-ip", "198.51.100.100");
    await server.waitForOutput("the kubeconfig now names", patienceMs);
    t.match(await readFile(rebuilt.kubeconfig, "utf8"), "https://198.51.100.100:6443");
    t.equal(await rebuilt.kubectl("get", "--raw", "/readyz"), "ok");
  },
);
