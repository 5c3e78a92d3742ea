import type { SrvRecord } from "node:dns";
import { expect, test } from "vitest";
import type { Logger } from "#/server/lib/ports/logger.ts";
import { discoverEndpoints } from "#/server/api/proxy/tcp/srv-discovery.ts";

const silentLogger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Creates a fake DNS resolver with the given SRV records. */
function fakeDns(services: Readonly<Record<string, readonly Partial<SrvRecord>[]>>) {
  const queriedNames: string[] = [];
  const lookup = async (name: string): Promise<SrvRecord[]> => {
    queriedNames.push(name);
    const records = services[name];
    if (!records) throw new Error(`querySrv ENOTFOUND ${name}`);
    return records.map((record) => ({ name: "m", port: 2379, priority: 0, weight: 0, ...record }));
  };
  return { queriedNames, lookup };
}

const discoveryOptions = (serviceName: string, lookup: (name: string) => Promise<SrvRecord[]>, isInsecure = true) => ({
  domain: "example.com",
  serviceName,
  isInsecure,
  ca: undefined,
  logger: silentLogger,
  lookup,
});

test("returns the endpoints of both services by priority and weight, with TLS endpoints first", async () => {
  const { lookup } = fakeDns({
    "_etcd-client-ssl._tcp.example.com": [
      { name: "b", priority: 2 },
      { name: "a", priority: 1, weight: 5 },
    ],
    "_etcd-client._tcp.example.com": [{ name: "c", port: 1 }],
  });
  const found = await discoverEndpoints(discoveryOptions("", lookup));
  expect(found.map(({ url }) => url)).toEqual(["https://a:2379", "https://b:2379", "http://c:1"]);
  expect(found[0]).toMatchObject({ host: "a", port: 2379, priority: 1, weight: 5 });
});

test("appends the service name to the SRV query", async () => {
  const { queriedNames, lookup } = fakeDns({ "_etcd-client-blue._tcp.example.com": [{}] });
  expect(await discoverEndpoints(discoveryOptions("blue", lookup))).toHaveLength(1);
  expect(queriedNames).toEqual(["_etcd-client-ssl-blue._tcp.example.com", "_etcd-client-blue._tcp.example.com"]);
});

test("reports both lookup errors if neither service has a record", async () => {
  await expect(discoverEndpoints(discoveryOptions("", fakeDns({}).lookup))).rejects.toThrow(
    "dns lookup errors: querySrv ENOTFOUND _etcd-client-ssl._tcp.example.com and querySrv ENOTFOUND _etcd-client._tcp",
  );
});

test("omits endpoints without TLS unless insecure records are allowed", async () => {
  const { lookup } = fakeDns({ "_etcd-client._tcp.example.com": [{}] });
  expect(await discoverEndpoints(discoveryOptions("", lookup, false))).toEqual([]);
});
