import { findCondition } from "#/operator/types/condition.ts";
import { certificateSecretName } from "#/operator/types/names.ts";
import { Client } from "#/server/client/client.ts";
import { AlarmRequest_AlarmAction, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { withCutLink } from "../harness/standby/site-link.ts";
import { TwoSites } from "../harness/standby/two-sites.ts";

const WAIT = { timeoutMs: 240_000, everyMs: 500 };
const CALL = { timeoutMs: 5000 };
const NEW_PASSWORD = "the new password";
const LAST_PASSWORD = "the password from during the cut";

export const scenario: Scenario = {
  title: "a failover keeps the old primary's revocations, and leaves the former members' alarms behind",
  hasOwnStep: true,
  run: (test) =>
    TwoSites.run(test, async (two) => {
      await two.setUp({ spec: { replicas: 1 }, beforeStandby: () => prepareEast(two) });
      const oldPassword = await changeUsersInEast(two);
      await two.patch("west", { auth: { enabled: false } });
      await raiseAlarm(two, "east", "east-0");
      await withCutLink(() => revokeInEast(two).then(() => failOver(two)));
      await checkLogins(two, oldPassword);
      await two.follow("access.md#make-the-spec-agree");
      await applyStaleUser(two);
      await removeCorruptMember(two);
    }),
};

async function prepareEast(two) {
  const spec = { clusterRef: { name: "east" }, permissions: [{ prefix: "/app/", access: "Read" }] };
  for (const name of ["gone", "cut"]) await two.sites.east.applyKvorum("EtcdUser", name, spec);
  await two.sites.east.kubectl("wait", "etcduser/gone", "etcduser/cut", "--for=condition=Ready", "--timeout=2m");
}

/** Connects to the pod itself, because a member with the alarm is not ready. */
async function connect(two, name, secret) {
  const site = two.sites[name];
  const address = await site.kubectl("get", "pod", `${name}-0`, "--output=jsonpath={.status.podIP}");
  const tls = await site.certificate(secret, `${name}-client`);
  const client = new Client({ endpoints: [`https://${address}:2379`], tls, ignoresProxy: true });
  two.cleanUp.defer(() => client.close());
  return client;
}

const connectAsRoot = (two, name) => connect(two, name, certificateSecretName(name, "Operator"));

const succeeds = (call) =>
  call.then(
    () => true,
    () => false,
  );

async function canLogIn(two, name, password) {
  const { auth } = await connect(two, name, "app");
  return succeeds(auth.authenticate({ name: "app", password }, CALL));
}

const canRead = async (two, secret) =>
  succeeds((await connect(two, "west", secret)).kv.range({ key: Buffer.from("/app/key") }, CALL));

/** Returns the old password. */
async function changeUsersInEast(two) {
  const { east } = two.sites;
  two.test.check(await canRead(two, "gone"), "the copied user reads in west");
  const oldPassword = atob((await east.objects.secret("app")).data.password);
  await setPassword(east, NEW_PASSWORD);
  await east.kubectl("delete", "etcduser", "gone");
  await waitUntil("west has the new password", () => canLogIn(two, "west", NEW_PASSWORD), WAIT);
  return oldPassword;
}

function setPassword(site, password) {
  const patch = JSON.stringify({ data: { password: btoa(password) } });
  return site.kubectl("patch", "secret", "app", "--type=merge", `--patch=${patch}`);
}

/** These changes never reach west, because the link is cut. */
async function revokeInEast({ sites: { east } }) {
  await setPassword(east, LAST_PASSWORD);
  await east.kubectl("delete", "etcduser", "cut", "--timeout=1m");
}

/** Raises the CORRUPT alarm for a pod's member, waits until west has it, and returns the member's ID. */
async function raiseAlarm(two, name, pod) {
  const { id } = (await two.cluster(name)).status.members.find((member) => member.name === pod);
  const alarm = { action: AlarmRequest_AlarmAction.ACTIVATE, memberID: BigInt(`0x${id}`), alarm: AlarmType.CORRUPT };
  await (await connectAsRoot(two, name)).maintenance.alarm(alarm, CALL);
  const { maintenance } = await connectAsRoot(two, "west");
  await waitUntil("west has the alarm", async () => (await maintenance.alarm({}, CALL)).alarms.length > 0, WAIT);
  return id;
}

async function failOver(two) {
  await two.waitForReason("west", "RecoveryPossible", "SurvivorFound");
  const output = await two.follow("Fail over");
  two.test.check(output.includes("but authentication is on"), "the command says that spec.auth differs");
  two.test.check(
    output.includes("deleted in east: cut, gone\n  another password in east: app"),
    "it names the revocations",
  );
  two.test.check(output.includes("AuthStale"), `its result says that spec.auth is stale\n${output}`);
  await two.waitForReason("west", "Ready", "AuthStale");
  const root = await connectAsRoot(two, "west");
  two.test.check((await root.maintenance.alarm({}, CALL)).alarms.length === 0, "the new primary has no alarm");
  two.test.check(await succeeds(root.kv.put({ key: Buffer.from("/app/key") }, CALL)), "it accepts a write");
}

function waitForUser(two, name, reason) {
  const find = async () => {
    const { status } = JSON.parse(await two.sites.west.kubectl("get", "etcduser", name, "--output=json"));
    const ready = findCondition(status.conditions, "Ready");
    return ready?.reason === reason ? ready : undefined;
  };
  return waitUntil(`EtcdUser ${name} is ${reason}`, find, WAIT);
}

async function checkLogins(two, oldPassword) {
  const { test } = two;
  for (const name of ["gone", "cut"]) test.report((await waitForUser(two, name, "Stale")).message);
  await waitForUser(two, "app", "UserReady");
  const { password } = (await two.sites.west.objects.secret("app")).data;
  test.check(atob(password) === LAST_PASSWORD, "west's Secret has the password that was set during the cut");
  test.check(await canLogIn(two, "west", LAST_PASSWORD), "the password that was set during the cut works");
  test.check(!(await canLogIn(two, "west", NEW_PASSWORD)), "the one before it does not");
  test.check(!(await canLogIn(two, "west", oldPassword)), "neither does the one that west's Secret had");
  test.check(!(await canRead(two, "cut")), "the user that was deleted during the cut cannot read");
  test.check(!(await canRead(two, "gone")), "the deleted user cannot read");
  test.check(!(await canRead(two, "west-connection")), "neither can a client without a user");
}

async function applyStaleUser(two) {
  const { message } = await waitForUser(two, "gone", "Stale");
  await two.shell(message.slice(message.indexOf("kubectl annotate")));
  await waitForUser(two, "gone", "UserReady");
  two.test.check(await canRead(two, "gone"), "the command in the message applies a stale EtcdUser");
}

async function removeCorruptMember(two) {
  await two.patch("west", { partner: null, replicas: 3 });
  await two.waitForReason("west", "Progressing", "AsWanted");
  const id = await raiseAlarm(two, "west", "west-2");
  await two.waitForReason("west", "Available", "QuorumLost");
  const variables = `PATH=${releasedEtcdBinaries()}:$PATH MEMBER=${id}\n`;
  await two.follow("data-damaged.md#clear-a-corrupt-alarm", (commands) => variables + commands);
  await two.waitForReason("west", "Progressing", "AsWanted");
  const { members } = (await two.cluster("west")).status;
  two.test.check(members.length === 3 && members.every((member) => member.id !== id), "the member is replaced");
  two.test.check(await canRead(two, "gone"), "the cluster serves again");
}
