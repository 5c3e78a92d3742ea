import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { addresses, firstNode, linkName } from "#/tools/kubernetes/layout.ts";
import { runInMachine } from "#/tools/kubernetes/machine.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

export const ONE_WAY_MS = 20;
/** The addresses of the load balancers, on the host's link to the node. */
const BALANCERS = `${addresses.rangePrefix}0.128/28`;

/** Listens at `listen`, and forwards each connection to `target` with a delay in each direction. Returns its port. */
export async function startRelay(cleanUp, listen, target, delayMs) {
  const sockets = new Set();
  const later = (action: () => void) => (delayMs > 0 ? setTimeout(action, delayMs) : action());
  const forward = (from, to) => {
    sockets.add(from.setNoDelay(true));
    from.on("data", (chunk) => later(() => to.writable && to.write(chunk)));
    // The event "close" follows.
    from.on("error", () => undefined);
    from.on("close", () => {
      sockets.delete(from);
      later(() => to.destroySoon());
    });
  };
  const server = createServer((client) => {
    const upstream = connect(target);
    forward(client, upstream);
    forward(upstream, client);
  });
  await once(server.listen(listen), "listening");
  cleanUp.defer(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return server.address().port;
}

export const serviceAddress = (site, name) =>
  site.kubectl("get", "service", name, "--output=jsonpath={.spec.clusterIP}");

/** Acts as the cloud: gives each of the manual's LoadBalancer Services a relay, once that Service exists. */
export async function provideLoadBalancers(cleanUp, sites, replicas) {
  const services = Object.entries(sites).flatMap(([name, site]) =>
    Array.from({ length: replicas }, (_, ordinal) => [site, `${name}-${ordinal}-link`] as const),
  );
  for (const [index, [site, service]] of services.entries()) await provideLoadBalancer(cleanUp, site, service, index);
}

/** Gives one Service the load balancer address with this index, and returns that address. */
export async function provideLoadBalancer(cleanUp, site, service, index) {
  const host = await waitUntil(`${service} exists`, () => serviceAddress(site, service), {
    timeoutMs: 60_000,
    everyMs: 500,
  });
  const ip = `${addresses.rangePrefix}0.${129 + index}`;
  execFileSync("ip", ["address", "replace", `${ip}/32`, "dev", linkName]);
  // The relay also connects from its own address, so that a cut drops what the target sends too.
  for (const port of [2379, 2380])
    await startRelay(cleanUp, { host: ip, port }, { host, port, localAddress: ip }, ONE_WAY_MS);
  // In any other mode, kube-proxy would bypass the relay.
  const patch = JSON.stringify({ status: { loadBalancer: { ingress: [{ ip, ipMode: "Proxy" }] } } });
  await site.kubectl("patch", "service", service, "--subresource=status", `--patch=${patch}`);
  return ip;
}

/** Drops all packets between the sites while `action` runs. */
export async function withCutLink(action) {
  runInMachine(firstNode, "ip", "route", "add", "blackhole", BALANCERS);
  try {
    return await action();
  } finally {
    runInMachine(firstNode, "ip", "route", "delete", "blackhole", BALANCERS);
  }
}
