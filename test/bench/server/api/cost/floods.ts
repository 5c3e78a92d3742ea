import { Agent, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { ExpensiveRequest } from "./expensive-requests.ts";

const CONNECTIONS = 60;
const FLOOD_MS = 3000;

/**
 * Returns request floods. In each flood, 60 connections repeat the same small HTTP request as soon as its response
 * arrives. One request takes a millisecond or two, but together the requests must not monopolize the event loop.
 */
export function floods(): readonly ExpensiveRequest[] {
  return [
    flood("long keys that are invalid base64", "/v3/kv/put", `{"key":"${"\\n".repeat(8000)}!"}`),
    flood("transactions of empty compares", "/v3/kv/txn", `{"compare":[${"{},".repeat(5400)}{}]}`),
    flood("scrapes", "/metrics"),
  ];
}

function flood(name: string, path: string, body?: string): ExpensiveRequest {
  return {
    name: `${String(CONNECTIONS)} connections with ${name}`,
    async send(_client, url) {
      const agent = new Agent({ keepAlive: true, maxSockets: CONNECTIONS });
      const statuses = new Set<number | undefined>();
      const endMs = performance.now() + FLOOD_MS;
      const repeat = async (): Promise<void> => {
        while (performance.now() < endMs) statuses.add(await requestStatus(new URL(path, url), agent, body));
      };
      await Promise.race([Promise.all(Array.from({ length: CONNECTIONS }, repeat)), sleep(2 * FLOOD_MS)]);
      agent.destroy();
      return `status ${[...statuses].join(" and ")}`;
    },
  };
}

function requestStatus(url: URL, agent: Agent, body: string | undefined): Promise<number | undefined> {
  return new Promise((resolve) => {
    const exchange = request(url, { agent, method: body === undefined ? "GET" : "POST" }, (response) => {
      response.resume();
      response.on("close", () => {
        resolve(response.statusCode);
      });
    });
    exchange.on("error", () => {
      resolve(undefined);
    });
    exchange.end(body);
  });
}
