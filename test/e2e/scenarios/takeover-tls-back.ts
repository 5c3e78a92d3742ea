import type { Scenario } from "../harness/scenario.ts";
import { Application, memberNames, setGoal, waitForPhase } from "../harness/takeover.ts";
import { SOURCE_NAMES, startSource, requestTakeover } from "../harness/tls-takeover.ts";

export const scenario: Scenario = {
  title: "a takeover returns the cluster to three etcd members with mutual TLS",
  run: async (test) => {
    await using application = new Application();
    const source = { hasTwoCAs: true, flags: ["--peer-cert-allowed-cn=etcd"] };
    await requestTakeover(test, (await startSource(test, application, source)).peerCA);
    await waitForPhase(test, "Holding");
    test.check((await memberNames(application)) === `${SOURCE_NAMES} x-0 x-1 x-2 x-3`, "seven members vote");
    await setGoal(test, "GiveBack");
    await waitForPhase(test, "GivenBack");
    test.check((await memberNames(application)) === SOURCE_NAMES, "the etcd has only its own members again");
    await application.verify(test);
  },
};
