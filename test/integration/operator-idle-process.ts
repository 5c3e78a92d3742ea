import { pathToFileURL } from "node:url";
import type { loadConfig as LoadConfig } from "../../operator/config/config.ts";
import type { runOperator as RunOperator } from "../../operator/cli/run-operator.ts";

/**
 * The process that `simulated-kubernetes.ts` starts. It runs `kvorum-operator run` as in a pod, except that it connects
 * to the API server over plain HTTP. Loading a client library to read a kubeconfig would cost more than everything
 * else. On request, it reports its live heap size to the parent process.
 */
const [server = "", configFile = "", runFile = "", metricsPort = ""] = process.argv.slice(2);
const load = (file: string): Promise<unknown> => import(pathToFileURL(file).href);

const { loadConfig } = (await load(configFile)) as { readonly loadConfig: typeof LoadConfig };
const { runOperator } = (await load(runFile)) as { readonly runOperator: typeof RunOperator };
process.on("message", () => {
  globalThis.gc?.();
  process.send?.({ heapBytes: process.memoryUsage().heapUsed });
});
await runOperator({
  config: loadConfig(
    { image: "kvorum:0.1.0", "metrics-addr": `127.0.0.1:${metricsPort}`, "health-addr": "127.0.0.1:0" },
    {},
  ),
  connection: { server, namespace: "operators", credentials: async () => ({ headers: {}, tls: {} }) },
  namespace: "operators",
  identity: "idle",
});
