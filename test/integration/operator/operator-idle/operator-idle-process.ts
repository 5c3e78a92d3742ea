import { pathToFileURL } from "node:url";
import type { loadConfig as LoadConfig } from "#/operator/config/config.ts";
import type { runOperator as RunOperator } from "#/operator/cli/run-operator.ts";

/**
 * The process that `simulated-kubernetes.ts` starts. It runs `kvorum-operator run` as in a pod, except that it connects
 * to the API server over plain HTTP. Loading a client library to read a kubeconfig would cost more than everything
 * else. On request, it reports its live heap size to the parent process, or moves its monotonic clock forward.
 */
const [server = "", configFile = "", runFile = "", metricsPort = "", leaderElect = "", accountFolder = ""] =
  process.argv.slice(2);
const load = (file: string): Promise<unknown> => import(pathToFileURL(file).href);

const { loadConfig } = (await load(configFile)) as { readonly loadConfig: typeof LoadConfig };
const { runOperator } = (await load(runFile)) as { readonly runOperator: typeof RunOperator };
const realNow = performance.now.bind(performance);
let totalShiftMs = 0;
process.on("message", ({ shiftMs }: { readonly shiftMs?: number }) => {
  if (shiftMs !== undefined) shiftClock(shiftMs);
  globalThis.gc?.();
  process.send?.({ heapBytes: process.memoryUsage().heapUsed });
});
const { hostname, port } = new URL(server);
const podVariables = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port };
const inCluster = accountFolder === "" ? undefined : await import("../../../../operator/cli/in-cluster-connection.ts");
const account = await inCluster?.inClusterConnection(podVariables, accountFolder);
await runOperator({
  config: loadConfig(
    {
      image: "kvorum:0.1.0",
      "metrics-addr": `127.0.0.1:${metricsPort}`,
      "health-addr": "127.0.0.1:0",
      "leader-elect": leaderElect,
    },
    {},
  ),
  connection: { credentials: async () => ({ headers: {}, tls: {} }), ...account, server, namespace: "operators" },
  namespace: "operators",
  identity: "idle",
});

function shiftClock(shiftMs: number): void {
  totalShiftMs += shiftMs;
  performance.now = () => realNow() + totalShiftMs;
}
