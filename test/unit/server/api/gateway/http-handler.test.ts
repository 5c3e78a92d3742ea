import type { IncomingMessage, ServerResponse } from "node:http";
import { expect, test } from "vitest";
import { httpHandler, type HttpSources } from "#/server/api/gateway/http-handler.ts";

async function get(path: string, sources: Partial<HttpSources>, method = "GET"): Promise<readonly [number, string]> {
  const result = Promise.withResolvers<readonly [number, string]>();
  let status = 0;
  const response = {
    setHeader: () => undefined,
    writeHead: (code: number) => {
      status = code;
      return response;
    },
    end: (body: string) => {
      result.resolve([status, body]);
    },
  } as unknown as ServerResponse;
  void httpHandler(sources as HttpSources)({ url: path, method, headers: {} } as IncomingMessage, response);
  return result.promise;
}

const debugVariables = () => ({ cmdline: ["etcd", "--name=a"], "raft.status": { term: 2 } });

test("/debug/vars returns valid JSON with one variable per line", async () => {
  const [status, body] = await get("/debug/vars", { debugVariables });
  expect(status).toBe(200);
  expect(body).toBe('{\n"cmdline": ["etcd","--name=a"],\n"raft.status": {"term":2}\n}\n');
  expect(JSON.parse(body)).toEqual(debugVariables());
});

test.each(["/debug/requests", "/debug", "/nothing", "/\\["])("%s returns 404", async (path) => {
  expect(await get(path, { debugVariables })).toEqual([404, "404 page not found\n"]);
});

test("/debug/vars returns 404 if no variables are configured, and 405 for a POST", async () => {
  expect((await get("/debug/vars", {}))[0]).toBe(404);
  expect((await get("/debug/vars", { debugVariables }, "POST"))[0]).toBe(405);
});

test("a metrics-only port does not serve /version or /debug/vars", async () => {
  const probes = { metrics: async () => ({ contentType: "text/plain", text: "up 1\n" }) };
  expect(await get("/metrics", probes)).toEqual([200, "up 1\n"]);
  for (const path of ["/version", "/debug/vars"])
    expect(await get(path, probes)).toEqual([404, "404 page not found\n"]);
});

test("rejects a 1 MB query string with 414", async () => {
  expect((await get(`/health?${"a&".repeat(500_000)}`, {}))[0]).toBe(414);
});
