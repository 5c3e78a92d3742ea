import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createSecureServer } from "node:http2";
import type { AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";
import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test, vi } from "vitest";
import { loadProxyServerTls, loadUpstreamTls } from "#/server/cli/proxy/grpc-proxy-tls.ts";
import type { FlagValues } from "#/server/cli/proxy/proxy-arguments.ts";
import { KV, RangeRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { fetchMemberMetrics } from "#/server/api/proxy/monitoring/member-metrics.ts";
import { Upstream } from "#/server/api/proxy/upstream/upstream.ts";
import { Code } from "#/server/lib/rpc/status.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

function flagsOf(values: Readonly<Record<string, string>>): FlagValues {
  const optionalText = (name: string): string | undefined => values[name];
  const text = (name: string): string => values[name] ?? "";
  return { optionalText, text, isEnabled: () => false, list: () => [] } as unknown as FlagValues;
}

/** Starts a member that responds to each request with the host in the client's certificate, and then disconnects. */
async function startMember() {
  const ca = await TestCA.make(tempFolder(), "authority");
  const { certFile, keyFile } = await ca.issue("member", ["127.0.0.1"]);
  const pems = { ca: readFileSync(ca.caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const server = createSecureServer({ ...pems, requestCert: true, allowHTTP1: true }, (request, response) => {
    const host = (request.socket as TLSSocket).getPeerCertificate().subjectaltname ?? "";
    if (request.httpVersionMajor === 1) return void response.setHeader("connection", "close").end(host);
    request.stream.session?.goaway(0, request.stream.id);
    const status = { "grpc-status": String(Code.NOT_FOUND), "grpc-message": host };
    request.stream.respond({ ":status": 200, "content-type": "application/grpc", ...status }, { endStream: true });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { ca, url: `https://127.0.0.1:${String((server.address() as AddressInfo).port)}` };
}

test("a new connection to a member presents the renewed certificate, unless that has a common name", async () => {
  const { ca, url } = await startMember();
  const { certFile: cert, keyFile: key } = await ca.issue("proxy", ["first"], "");
  const logger = { info: vi.fn(), warn: vi.fn() };
  const tls = loadUpstreamTls(flagsOf({ cert, key, cacert: ca.caFile }), logger as never);
  const upstream = new Upstream([url], { tls });
  onTestFinished(() => upstream.close());
  const presented = async (): Promise<readonly unknown[]> => [
    await upstream.unary(KV.method.range, create(RangeRequestSchema)).catch(({ message }: Error) => message),
    (await fetchMemberMetrics(url, tls)).text,
  ];
  expect(await presented()).toEqual(["DNS:first", "DNS:first"]);
  await ca.issue("proxy", ["second"], "");
  expect(await presented()).toEqual(["DNS:second", "DNS:second"]);
  logger.warn.mockClear();
  await ca.issue("proxy", ["third"], "root");
  expect(await presented()).toEqual(["DNS:second", "DNS:second"]);
  expect(logger.warn).toHaveBeenCalledExactlyOnceWith(expect.any(String), { error: expect.stringContaining("(root)") });
});

test("the proxy's connection to itself presents the renewed certificate", async () => {
  const { ca, url } = await startMember();
  const { certFile, keyFile } = await ca.issue("proxy", ["first"]);
  const flags = flagsOf({ "cert-file": certFile, "key-file": keyFile, "trusted-ca-file": ca.caFile });
  const tls = await loadProxyServerTls(flags, { info: vi.fn(), warn: vi.fn() } as never);
  await ca.issue("proxy", ["second"]);
  expect((await fetchMemberMetrics(url, tls?.self)).text).toBe("DNS:second");
});
