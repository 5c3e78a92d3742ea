import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { Scenario } from "../harness/scenario.ts";

const TIMEOUT_MS = 10_000;

/** Clients that connect through the Service see no errors while members are removed. */
export const scenario: Scenario = {
  title: "scale from 5 members to 3 while clients use the Service",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 5, tls: { mode: "Disabled" } }, { writesPerSecond: 2 });
    await cluster.waitUntilSettled(5);
    const address = await test.kubectl("get", "service", "x-client", "--output=jsonpath={.spec.clusterIP}");
    const results: Promise<string>[] = [];
    await cluster.scale(3);
    const settled = cluster.waitUntilSettled(3);
    while ((await Promise.race([settled, sleep(25)])) === undefined) results.push(put(address));
    const failures = (await Promise.all(results)).filter((result) => result !== "200");
    const summary = `${String(failures.length)} of ${String(results.length)} requests failed ${[...new Set(failures)].join()}`;
    test.check(results.length > 0 && failures.length === 0, summary);
  },
};

/**
 * Sends a put and returns the HTTP status or the error message. Each request uses a new connection, so that kube-proxy
 * picks a member each time.
 */
function put(host: string): Promise<string> {
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    request({ host, port: 2379, path: "/v3/kv/put", method: "POST", agent: false, signal }, (response) => {
      response.resume();
      resolve(String(response.statusCode));
    })
      .on("error", ({ message }) => resolve(message))
      .end('{"key":"YQ==","value":"YQ=="}');
  });
}
