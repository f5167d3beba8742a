import t from "tap";
import { connect } from "node:net";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { createCa, issueCertificate } from "@triarch/pki";
import { waitFor } from "@triarch/test-support";
import { proposeAll, TestCluster, type TestMember, texts } from "./support.ts";

const nowMs = Date.now();
const ca = await createCa({ commonName: "peers", nowMs, validityDays: 1 });

async function peerTls(issuer: typeof ca): Promise<{ ca: string; cert: string; key: string }> {
  const usages = ["client", "server"] as const;
  const request = { commonName: "peer", ipAddresses: ["127.0.0.1"], usages, nowMs, validityDays: 1 };
  const { certificatePem, keyPem } = await issueCertificate(issuer, request);
  return { ca: ca.certificatePem, cert: certificatePem, key: keyPem };
}

t.test("three members over mutual TLS replicate, and fail over as without", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n, 3n], { tls: await peerTls(ca) });
  await cluster.start();
  const leader = await cluster.leader();
  proposeAll(leader.node, texts("a", 1_000));
  await cluster.applied(1_000);
  await cluster.stopOne(leader);
  const next = await cluster.leader();
  proposeAll(next.node, texts("b", 10));
  await cluster.applied(1_010);
  await cluster.startOne(leader);
  await cluster.applied(1_010);
  t.strictSame(leader.machine.items, next.machine.items);
});

t.test("a certificate of another authority gets nowhere, in either role", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n, 3n], { tls: await peerTls(ca) });
  const untrustedPeer = await createCa({ commonName: "peers", nowMs, validityDays: 1 });
  const [member1, two, three] = cluster.members as [TestMember, TestMember, TestMember];
  await cluster.start([member1, two]);
  await cluster.startOne(three, { tls: await peerTls(untrustedPeer) });
  const leader = member1.node?.isLeader === true ? member1 : two;
  await waitFor(() => [member1, two].some(({ node }) => node?.isLeader === true), { what: "the two agree" });
  const counted = [member1, two].find(({ node }) => node?.isLeader === true) ?? leader;
  if (counted.node) proposeAll(counted.node, texts("a", 100));
  await cluster.applied(100, [member1, two]);
  t.equal(three.node?.leader, 0n);
  t.strictSame(three.machine.items, []);
  for (const { node } of [member1, two]) t.not(node?.status().peers.find(({ id }) => id === 3n)?.link, "connected");
});

t.test("a peer without TLS is disconnected", async (t) => {
  const cluster = new TestCluster(t, [1n], { tls: await peerTls(ca) });
  await cluster.start();
  const { node } = await cluster.leader();
  const socket = connect(node.peerAddress);
  socket.on("error", () => undefined);
  socket.write("GET / HTTP/1.1\r\n\r\n");
  socket.resume();
  await once(socket, "close");
  t.equal(node.isLeader, true);
});

t.test("replacing the CA loses no forwarded proposal", async (t) => {
  const tls = await peerTls(ca);
  const cluster = new TestCluster(t, [1n, 2n, 3n], { tls });
  await cluster.start();
  const leader = await cluster.leader();
  const { node } = cluster.members.find((member) => member.node !== leader.node)!;
  await waitFor(() => node?.leader !== 0n, { what: "the follower knows the leader" });
  const next = await createCa({ commonName: "next", nowMs, validityDays: 1 });
  const both = `${ca.certificatePem}\n${next.certificatePem}`;
  let count = 0;
  // Like a rotation, it gives each phase time to take effect.
  for (const phase of [{ ca: both }, { ...(await peerTls(next)), ca: both }, { ca: next.certificatePem }]) {
    Object.assign(tls, phase);
    const endMs = performance.now() + ("key" in phase ? 4_000 : 1_500);
    while (performance.now() < endMs) {
      proposeAll(node!, [`p${count++}`]);
      await delay(1);
    }
  }
  await cluster.applied(count);
  t.equal(leader.machine.items.length, count);
});
