import type { Feature } from "./feature.ts";
import type { ProxyKind } from "./testbed.ts";

/** Runs an operation of `driver/feature-session.go`, on the member or through a proxy. */
export function driverLoad(operation: string, path?: ProxyKind | "authenticated"): Feature["open"] {
  return async (testbed, { feature, inputSize }) => {
    const { driver, member } = testbed;
    const hasAuth = path === "authenticated";
    const { pid, clientUrl } = path === undefined || hasAuth ? member : await testbed.proxy(path);
    const request = { operation, endpoint: clientUrl, clients: feature.clients, size: inputSize, hasAuth };
    await driver.run(`open ${JSON.stringify(request)}`);
    return { pid, run: (operations) => driver.run(`run ${String(operations)}`), close: () => driver.run("close") };
  };
}
