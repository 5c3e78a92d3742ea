import { Client } from "#/server/client/client.ts";
import { OpenSessions } from "#/test/support/clients/open-sessions.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { APPEND_PREFIX } from "../observer/appending-client.ts";
import type { Scenario } from "./scenario.ts";
import { ROOT } from "./source-chart.ts";
import { connectionTo, SOURCE_CREDENTIALS, startSourceEtcd, uninstallSourceEtcd } from "./source-etcd.ts";
import {
  Application,
  fetchStatus,
  kvorumPodAddresses,
  memberNames,
  setGoal,
  WAIT_OPTIONS,
  waitForPhase,
} from "./takeover.ts";

/**
 * Starts a takeover, in which the members of an EtcdCluster join a running etcd cluster and replace its members. It
 * pauses in the Holding phase until the user either finishes it or reverts it with the goal GiveBack.
 */
async function startTakeover(test, application, size, source) {
  const addresses = await startSourceEtcd(test, size, source);
  await application.moveTo(addresses);
  await application.start();
  const takeOver = { endpoints: ["http://etcd:2379"], ...SOURCE_CREDENTIALS };
  const spec = {
    replicas: size + 1,
    storage: { size: "1Gi" },
    image: { pullPolicy: "Never" },
    tls: { mode: "Optional" },
    bootstrap: { takeOver },
  };
  await test.applyKvorum("EtcdCluster", "x", spec);
  return addresses;
}

/** Logs in at each member, and at once reads at each member of the other side. */
async function checkTokens(test, sides) {
  const clients = sides.map((addresses) => addresses.map((address) => new Client(connectionTo([address]))));
  const refusals = [];
  for (const [issuers, readers] of [clients, clients.toReversed()])
    for (const issuer of issuers) {
      const metadata = { token: (await issuer.auth.authenticate(ROOT)).token };
      const read = ({ kv }) =>
        kv.range({ key: Buffer.from("any") }, { metadata }).catch((error) => refusals.push(error));
      await Promise.all(readers.map(read));
    }
  for (const client of clients.flat()) client.close();
  test.check(refusals.length === 0, `the old and the new members accept each other's tokens ${refusals[0] ?? ""}`);
}

/** The operator's members issue simple tokens, so a client with a signed token must log in again when it moves. */
export const finishScenario = (release, tokens): Scenario => ({
  title: `four Kvorum members take over from three etcd ${release} members, with ${tokens} tokens and under writes, watches and leases`,
  run: async (test) => {
    await using application = new Application();
    const oldAddresses = await startTakeover(test, application, 3, { release, tokens });
    await waitForPhase(test, "Holding");
    test.check(
      (await fetchStatus(test)).leader.startsWith("x-"),
      "the takeover is Holding, and a Kvorum member is the leader",
    );
    const refusal = await test.refusal(
      "patch",
      "etcdcluster",
      "x",
      "--type=merge",
      "--patch=spec: {tls: {mode: Required}}",
    );
    test.check(/a takeover is in progress/.test(refusal ?? ""), "TLS cannot be required during the takeover");
    const newAddresses = await kvorumPodAddresses(test);
    if (tokens === "simple") await checkTokens(test, [oldAddresses, newAddresses]);
    using sessions = await OpenSessions.open({
      ...connectionTo([...oldAddresses, ...newAddresses]),
      // Only one etcd, because an etcd that lags refuses the token of another.
      goEndpoints: tokens === "simple" ? connectionTo([oldAddresses[0], newAddresses[0]]).endpoints : [],
      user: ROOT,
      prefix: APPEND_PREFIX,
    });
    await application.moveTo(newAddresses);
    await setGoal(test, "Finish");
    await waitForPhase(test, "Finishing");
    await uninstallSourceEtcd(test);
    await waitForPhase(test, "Finished");
    await test.kubectl("wait", "etcdcluster/x", "--for=condition=Ready", "--timeout=110s");
    test.check((await memberNames(application)) === "x-0 x-1 x-2 x-3", "only the EtcdCluster's members are left");
    await application.verify(test);
    await sessions.verify(test);
  },
});

export const giveBackScenario = (release): Scenario => ({
  title: `a takeover returns the cluster to etcd ${release} on request, and before a foreground deletion`,
  run: async (test) => {
    await using application = new Application();
    await startTakeover(test, application, 1, { release, tokens: "simple" });
    await waitForPhase(test, "Holding");
    await setGoal(test, "GiveBack");
    await waitForPhase(test, "GivenBack");
    test.check((await memberNames(application)) === "etcd-0", "etcd is the only member again");
    await setGoal(test, "Hold");
    await waitForPhase(test, "Holding");
    await test.kubectl("delete", "etcdcluster", "x", "--cascade=foreground", "--timeout=110s");
    test.check((await memberNames(application)) === "etcd-0", "etcd is the only member after the deletion");
    const remainingObjects = () =>
      test.kubectl("get", "pods,statefulsets,services,configmaps", "-l", "kvorum.io/cluster=x", "-o=name");
    await waitUntil(
      "the cluster's objects are gone",
      async () => (await remainingObjects()).trim() === "" || undefined,
      WAIT_OPTIONS,
    );
    await application.verify(test);
  },
});
