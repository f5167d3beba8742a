// The lab's sites, without triarch.
import t from "tap";
import { SystemdLab, needsLab, publicGateway, type SystemdMachine } from "@triarch/lab";
import { until } from "../support/until.ts";

const timeout = 900_000;
const options = { timeout, skip: await needsLab() };

async function reaches(from: SystemdMachine, address: string, flags = ""): Promise<boolean> {
  return (await from.attempt(`busybox ping -c 1 -W 1 ${flags} ${address}`)).exitCode === 0;
}

/** @returns the address from which the server saw the request */
async function sourceSeenBy(
  server: SystemdMachine,
  client: SystemdMachine,
  address = server.publicAddress,
): Promise<string> {
  const response = await client.run(`curl -sS --retry 5 --retry-connrefused --max-time 5 ${address}/cgi-bin/source`);
  return response.replace(/^\[::ffff:(.*)\]$/, "$1");
}

async function serve(machine: SystemdMachine): Promise<void> {
  await machine.disk.write("www/cgi-bin/source", "#!/bin/sh\necho; echo $REMOTE_ADDR\n", 0o755);
  await machine.run("head -c 100000 /dev/zero > www/large; systemd-run busybox httpd -f -h /root/www");
}

t.setTimeout(timeout);

t.test("sites", options, async (t) => {
  await using lab = await SystemdLab.create({
    network: "sites",
    sites: [
      { name: "open", nat: "none" },
      { name: "cloud", nat: "one-to-one", mtu: 1400 },
      { name: "home", nat: "home-router", sameSubnetAs: "cloud", mtu: 1300, isBlackHole: true },
      { name: "far", nat: "none" },
    ],
    links: [{ between: ["open", "far"], roundTripMs: 80, jitterMs: 10, lossPercent: 10 }],
  });
  const add = (name: string, site: string) => lab.addMachine({ name, site, runtime: "docker" });
  const [open, cloud, neighbour, home] = await Promise.all([
    add("open", "open"),
    add("cloud", "cloud"),
    add("neighbour", "cloud"),
    add("home", "home"),
  ]);
  await Promise.all([serve(open), serve(cloud), serve(home)]);

  await t.test("translate addresses", { timeout }, async (t) => {
    t.equal(open.address, open.publicAddress);
    t.equal(await sourceSeenBy(open, cloud), cloud.publicAddress);
    t.equal(await sourceSeenBy(cloud, open), open.address);
    t.equal(await sourceSeenBy(cloud, neighbour, cloud.address), neighbour.address);
    t.equal(await sourceSeenBy(cloud, home), home.publicAddress);
    t.equal(home.address, cloud.address);
    const closed = [
      reaches(open, cloud.address),
      reaches(neighbour, cloud.publicAddress),
      reaches(open, home.publicAddress),
    ];
    t.strictSame(await Promise.all(closed), [false, false, false]);
    t.ok(await reaches(home, publicGateway));
    t.match(await home.run("ip tuntap add tun0 mode tun; ip link show tun0"), "tun0");
  });

  await t.test("report a small MTU, or drop large packets silently", { timeout }, async (t) => {
    const download = (from: SystemdMachine, to: SystemdMachine) =>
      from.attempt(`curl -sS --max-time 2 -o /dev/null ${to.publicAddress}/large`);
    t.equal((await download(open, cloud)).exitCode, 0);
    t.match(await cloud.run(`ip route get ${open.address}; ip link show eth0`), /mtu 1400.*mtu 1500/s);
    t.match((await download(home, open)).stderr, "timed out");
  });

  await t.test("delay and lose packets", { timeout }, async (t) => {
    const output = await open.run(`busybox ping -c 200 -i 0.01 -W 1 ${lab.site("far").address}`);
    const [, received, shortestMs] = /(\d+) packets received.*= ([\d.]+)/s.exec(output) ?? [];
    t.ok(Number(received) > 100 && Number(received) < 195, `${received} of 200 returned`);
    t.ok(Number(shortestMs) >= 70, `after at least ${shortestMs} ms`);
    const order = [...output.matchAll(/seq=(\d+)/g)].map(([, sequence]) => Number(sequence));
    t.strictSame(
      order,
      order.toSorted((a, b) => a - b),
    );
  });

  await t.test("are cut off as a whole", { timeout }, async (t) => {
    await lab.site("cloud").cutOff();
    const paths = [
      reaches(open, cloud.publicAddress),
      reaches(cloud, publicGateway),
      reaches(cloud, neighbour.address),
    ];
    t.strictSame(await Promise.all(paths), [false, false, true]);
    await lab.site("cloud").reconnect();
    t.ok(await until("a ping", 30_000, async () => (await reaches(open, cloud.publicAddress)) || undefined));
  });
});
