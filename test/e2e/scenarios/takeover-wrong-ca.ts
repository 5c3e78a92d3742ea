import { tlsSecretData } from "#/test/support/tls/source-certificates.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { Application, fetchStatus, memberNames, WAIT_OPTIONS } from "../harness/takeover.ts";
import { SOURCE_NAMES, applySecret, startSource, requestTakeover } from "../harness/tls-takeover.ts";

const readyMessage = async (test) =>
  (await fetchStatus(test))?.conditions?.find(({ type }) => type === "Ready").message;

export const scenario: Scenario = {
  title: "a takeover with a wrong CA, or from pods that the etcd refuses, adds no member",
  run: async (test) => {
    await using application = new Application();
    const flags = [`--peer-cert-allowed-hostname=etcd-0.etcd-headless.${test.namespace}.svc.cluster.local`];
    const { peerCA, clientCA } = await startSource(test, application, { hasTwoCAs: true, flags });
    const expectRefusal = async (pattern) => {
      const isRefused = async () => pattern.exec(await readyMessage(test))?.input;
      const message = await waitUntil(`the takeover reports ${pattern}`, isRefused, WAIT_OPTIONS);
      test.check((await memberNames(application)) === SOURCE_NAMES, `the etcd has only its own members: ${message}`);
    };
    await requestTakeover(test, clientCA);
    await expectRefusal(/has not begun: .* would not trust the peer certificate .* import/);
    await applySecret(test, "etcd-peer-ca", tlsSecretData({ ...peerCA, key: "" }));
    await expectRefusal(/has not begun: .* Without that key, use "kubectl kvorum import"/);
    await applySecret(test, "etcd-peer-ca", tlsSecretData(peerCA));
    await expectRefusal(/has not begun: .* refuses a peer certificate .* spec.tls.names/);
    const created = await test.kubectl("get", "pods,pvc,secrets", "-l", "kvorum.io/cluster=x", "-o=name");
    test.check(created.trim() === "", `no pod, claim or Secret was created ${created}`);
    await test.kubectl(
      "patch",
      "etcdcluster",
      "x",
      "--type=merge",
      `--patch=spec: {tls: {names: [etcd-1.etcd-headless.${test.namespace}.svc.cluster.local]}}`,
    );
    await expectRefusal(/x-0 has not been added, because it cannot call the etcd as a peer/);
    await test.kubectl("delete", "etcdcluster", "x", "--timeout=110s");
    await application.verify(test);
  },
};
