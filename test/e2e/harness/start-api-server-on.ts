import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { startApiServer } from "#/test/external/server/api/control-plane/start-control-plane.ts";
import { serviceAddress, startRelay } from "./standby/site-link.ts";

/**
 * Starts a kube-apiserver that stores its data behind these Services, with the client certificate `tls`. Its endpoints
 * are relays on loopback, because the members' certificates have no other IP address.
 */
export async function startApiServerOn(services, tls, folder, cleanUp) {
  const [caFile, certFile, keyFile] = ["ca", "cert", "key"].map((part) => {
    writeFileSync(join(folder, part), tls[part]);
    return join(folder, part);
  });
  const storeUrls = [];
  for (const { site, name, delayMs = 0 } of services) {
    const target = { host: await serviceAddress(site, name), port: 2379 };
    storeUrls.push(`https://127.0.0.1:${await startRelay(cleanUp, { host: "127.0.0.1", port: 0 }, target, delayMs)}`);
  }
  const storeTls = { caFile, certFile, keyFile };
  const started = await startApiServer({ folder, storeUrls, storeTls, compactionMs: 300_000 });
  cleanUp.defer(() => started.apiServer.stop());
  cleanUp.defer(() => started.api.close());
  return started;
}
