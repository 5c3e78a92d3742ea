import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request, type RequestOptions } from "node:https";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import type { Visit } from "./grpc-events.ts";
import { APP_USER } from "./secured-cluster.ts";
import { PATIENT } from "./soak-part.ts";

const REPEATS = 4;
/** The start of a TLS record that announces more bytes than follow. */
const PARTIAL_HELLO = Buffer.from([0x16, 3, 1, 2, 0, 1]);

/** Fails handshakes on the client port and the peer port, in each way that a misconfigured client does. */
export async function repeatFailedHandshakes({ secured, member, serial }: Visit): Promise<void> {
  const { ca } = secured.root;
  for (let i = 0; i < REPEATS; i++) {
    const localAddress = loopbackAddress(serial * REPEATS + i);
    await assert.rejects(send(`${member.clientUrl}/version`, { ...secured.revoked, localAddress }));
    for (const url of [member.clientUrl, member.peerUrl]) {
      // The client has no certificate, has one from another CA, or does not trust the member's.
      for (const tls of [{ ca }, secured.untrusted, {}])
        await assert.rejects(send(`${url}/version`, { ...tls, localAddress }));
      for (const greeting of ["", "GET / HTTP/1.1\r\n\r\n", PARTIAL_HELLO]) await hangUp(url, localAddress, greeting);
    }
  }
}

/** Logs in, writes, reads and watches through the JSON gateway, and sends requests that it refuses. */
export async function repeatJsonCalls({ secured, member, serial, prefix }: Visit): Promise<void> {
  const options = { ...secured.anonymous, method: "POST", localAddress: loopbackAddress(serial) };
  const login = await send(`${member.clientUrl}/v3/auth/authenticate`, options, JSON.stringify(APP_USER));
  const headers = { authorization: (JSON.parse(await bodyOf(login, 200)) as { token: string }).token };
  const post = (path: string, body: object): Promise<IncomingMessage> =>
    send(`${member.clientUrl}/v3/${path}`, { ...options, headers }, JSON.stringify(body));
  for (let i = 0; i < REPEATS; i++) {
    const key = btoa(`${prefix}json-${String(i)}`);
    const watch = await post("watch", { create_request: { key } });
    await bodyOf(await post("kv/put", { key, value: btoa("v".repeat(10 ** (i + 2))) }), 200);
    assert.match(await bodyOf(await post("kv/range", { key }), 200), /"count":"1"/);
    await bodyOf(await post("kv/range", { key: 1 }), 400);
    await bodyOf(await post(`unknown-${String(serial)}-${String(i)}`, {}), 404);
    assert.equal(watch.statusCode, 200);
    watch.destroy();
  }
}

/** Reads the metrics and the probes. */
export async function repeatScrapes({ secured, member }: Visit): Promise<void> {
  for (const path of ["metrics", "health", "livez", "readyz", "version"])
    await bodyOf(await send(`${member.clientUrl}/${path}`, secured.anonymous), 200);
}

/** Sends a request on a new connection. */
export function send(url: string, options: RequestOptions, body?: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(PATIENT.timeoutMs);
    request(url, { ...options, agent: false, signal }, resolve)
      .on("error", reject)
      .end(body);
  });
}

async function bodyOf(response: IncomingMessage, status: number): Promise<string> {
  const body = await text(response);
  assert.equal(response.statusCode, status, `the status is ${String(response.statusCode)}: ${body}`);
  return body;
}

async function hangUp(url: string, localAddress: string, greeting: string | Buffer): Promise<void> {
  const { hostname: host, port } = new URL(url);
  const socket = connect({ host, port: Number(port), localAddress });
  await once(socket, "connect");
  // The member may reset the connection first.
  socket.on("error", () => socket.destroy());
  await new Promise((resolve) => socket.once("close", resolve).end(greeting).destroySoon());
}

/** Returns the nth of many addresses in 127.0.0.0/8, so that the members see ever-new hosts. */
function loopbackAddress(n: number): string {
  return `127.${String(1 + ((n >> 15) % 200))}.${String((n >> 7) & 0xff)}.${String(1 + (n & 0x7f))}`;
}
