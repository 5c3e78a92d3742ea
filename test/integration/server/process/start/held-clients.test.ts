import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fetchIdentity, requestAdmission } from "#/operator/etcd/identity.ts";
import { peerRequest, withPeerTls } from "#/operator/etcd/peer-request.ts";
import { Auth, Cluster, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { details, EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { killAtEnd } from "#/test/integration/promises/members.ts";
import { ACCEPTED, Site } from "#/test/integration/server/member/standby/sites.ts";

const HELD = "kvorum: the operator is still applying the users to this data, so try again";
const outcome = (call) => call.then(() => "served", details);

/** Starts a member on restored data with this hold, and restarts its pod with optional TLS and these variables. */
async function startRestored(holdsClients, variables: readonly string[] = []) {
  const former = await new Site("former", [], "source").bootstrap("x-0");
  await former.server.kill();
  const site = new Site("restored", [], "source");
  const plain = await site.takeVolume(former).start();
  await site.promote(plain);
  const permit = site.operator.newPermit(plain, { mode: "Restore", holdsClients });
  expect(await site.operator.offer(plain, permit)).toEqual(ACCEPTED);
  await plain.reaches("Running");
  // Without TLS, a hold would keep out the operator too.
  await plain.server.client.put("key", "value");
  await plain.server.kill();

  const folder = tempFolder();
  const ca = await TestCA.make(folder, "authority");
  const member = await ca.issue("member", ["x-0.x-peers.pods.test", "localhost"]);
  const files = { "ca.crt": ca.caFile, "tls.crt": member.certFile, "tls.key": member.keyFile };
  for (const [name, file] of Object.entries(files)) copyFileSync(file, join(folder, name));
  const podFlags = ["--tls=optional", `--tls-folder=${folder}`];
  const command = [...variables, ...site.cluster.command];
  const { server } = plain.recreated({ cluster: { ...site.cluster, podFlags, command }, uid: "second" });
  killAtEnd(server);
  const connect = async (name) => {
    const client = new EtcdClient(server.clientUrl.replace("http:", "https:"), {
      caFile: ca.caFile,
      ...(await ca.issue(name, [])),
    });
    onTestFinished(() => client.close());
    return client;
  };
  const [root, app] = [await connect("root"), await connect("app")];
  const start = async () => {
    server.start();
    await waitUntil("the operator is served", () => root.put("key", "value"));
  };
  await start();
  const [caCert, cert, key] = Object.values(files).map((file) => readFileSync(file));
  const request = withPeerTls(peerRequest, { ca: caCert, cert, key, serverName: "x-0.x-peers.pods.test" });
  const peerUrl = server.listenPeerUrl.replace("http:", "https:");
  const admit = async (clusterUid) => (await requestAdmission(peerUrl, clusterUid, request)).kind;
  const isReported = async (field = "holdsClients") => (await fetchIdentity(peerUrl, request)).identity[field] === true;
  return { server, root, app, start, admit, isReported };
}

test("a restored member serves only the operator until it is told to admit its clients, whatever restarts", async () => {
  const { server, root, app, start, admit, isReported } = await startRestored("Always");
  const gateway = await fetch(`${server.clientUrl}/v3/kv/range`, { method: "POST", body: '{"key":"a2V5"}' });
  expect([gateway.status, (await gateway.json()).message]).toEqual([503, HELD]);
  const snapshot = await fetch(`${server.clientUrl}/v3/maintenance/snapshot`, { method: "POST", body: "{}" });
  expect(await snapshot.text()).toContain(HELD);
  const peerUrls = [`http://127.0.0.1:${(await freePorts(1))[0]}`];
  const refused = [
    app.put("key", "other"),
    app.call(Maintenance.method.status, {}),
    root.call(Cluster.method.memberAdd, { peerURLs: peerUrls, isLearner: true }),
    root.call(Membership.method.addStandby, { peerUrls }),
  ];
  expect(await Promise.all(refused.map(outcome))).toEqual([HELD, HELD, HELD, HELD]);
  expect([await admit("former"), await isReported()]).toEqual(["Refused", true]);

  expect(await Promise.all([admit("restored"), admit("restored")])).toEqual(["Accepted", "Accepted"]);
  expect([await outcome(app.put("key", "other")), await isReported()]).toEqual(["served", false]);
  await server.kill();
  await start();
  await waitUntil("the client is served after a restart", () => app.put("key", "other"));
});

test("a hold for data with authentication refuses no client while that is off", async () => {
  const { root, app, isReported } = await startRestored("WithAuth");
  expect([await outcome(app.put("key", "other")), await isReported()]).toEqual(["served", true]);
  await root.call(Auth.method.userAdd, { name: "root", options: { noPassword: true } });
  await root.call(Auth.method.userGrantRole, { user: "root", role: "root" });
  await root.call(Auth.method.authEnable, {});
  expect(await outcome(app.put("key", "other"))).toBe(HELD);
});

test("a member that awaits a revision jump serves only the operator, even after an admission", async () => {
  const { app, admit, isReported } = await startRestored(undefined, ["KVORUM_HOLD_UNTIL_JUMP=on"]);
  await admit("restored");
  const reports = [await isReported("holdsUntilJump"), await isReported()];
  expect([await outcome(app.put("key", "other")), reports]).toEqual([HELD, [true, false]]);
});
