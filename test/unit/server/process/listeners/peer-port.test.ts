import { afterEach, expect, test } from "vitest";
import { PeerPort } from "#/server/process/listeners/peer-port.ts";
import { parseServerUrl } from "#/server/process/config/values/server-url.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";

let openPort: PeerPort | undefined;
afterEach(() => {
  openPort?.stop();
});

/** Binds a peer port that does not serve requests yet. */
async function bindPort(): Promise<{ readonly port: PeerPort; readonly url: string }> {
  const [portNumber = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${String(portNumber)}`;
  const parsed = parseServerUrl(url);
  if (!parsed.ok) throw new Error("the URL should be valid");
  const port = new PeerPort({ listenPeerUrls: [parsed.value] }, silentLogger, strictGuard);
  openPort = port;
  await port.listen(undefined);
  return { port, url };
}

test("responds to /members with 503 before the start, so that members of a new cluster do not wait for each other", async () => {
  const { url } = await bindPort();
  const response = await fetch(`${url}/members`);
  expect([response.status, await response.text()]).toEqual([503, "the member has not started yet\n"]);
});

test("delays requests for other paths until the member has started", async () => {
  const { port, url } = await bindPort();
  const pendingResponse = fetch(`${url}/version`);
  // Once this later request has its response, the first one is known to be waiting.
  await fetch(`${url}/members`);
  port.start((request, response) => void response.end(`served ${request.url ?? ""}`));
  expect(await (await pendingResponse).text()).toBe("served /version");
  expect(await (await fetch(`${url}/members`)).text()).toBe("served /members");
});

test("serves no request before `start` has returned, because the log is still being set up", async () => {
  const { port, url } = await bindPort();
  const pendingResponse = fetch(`${url}/version`);
  await fetch(`${url}/members`);
  let state = "starting";
  port.start((_, response) => void response.end(state));
  state = "started";
  expect(await (await pendingResponse).text()).toBe("started");
});
