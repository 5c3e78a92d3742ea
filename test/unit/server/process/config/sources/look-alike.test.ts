import { expect, test } from "vitest";
import { parseProxyArguments } from "#/server/cli/proxy/proxy-arguments.ts";
import { GRPC_PROXY } from "#/server/cli/proxy/grpc-proxy-options.ts";
import { loadConfig } from "#/server/process/config/load-config.ts";
import { decodePolicy } from "#/server/process/config/sources/decode-policy.ts";

const load = (args: string[], env = {}, text = "") => loadConfig({ args, env, readFile: () => text });
const loadFile = (text: string) => load(["--config-file=/etcd.yml"], {}, text);
const refusal = (problem: string) => ({ kind: "refused", message: expect.stringContaining(problem) });

test.each([
  [
    "client-transport-security:\n\u00A0\u00A0client-cert-auth: true\n\u00A0\u00A0trusted-ca-file: /ca.crt\n",
    "/etcd.yml: line 2: U+00A0 is a special space: replace it with a plain one",
  ],
  ["name: a\ndata-dir: “/var/lib/etcd”", "line 2: U+201C is a typographic quote"],
  ["name: a\r\npolicy\u2011file: /policy.yaml", "line 2: U+2011 is a typographic dash"],
  ["name: a\r\u200Baudit-log-file: /audit.log", "line 2: U+200B is an invisible character"],
  ["name: a\nauth-token:\u00A0simple\ndata-dir: /a", "line 2: U+00A0 is a special space"],
  ['{\n\u00A0"policy-file": "/policy.yaml"\n}', "line 2: U+00A0 is a special space"],
  ["# Limits\u2028policy-file: /policy.yaml", "line 1: U+2028 is a special line break"],
  ["name: a\n# Limits\vpolicy-file: /policy.yaml", "line 2: U+000B is a special line break"],
])("the configuration file %j is refused", (text, problem) => {
  expect(loadFile(text)).toMatchObject(refusal(problem));
});

test("a configuration file may have such characters in comments and as escapes", () => {
  const loaded = loadFile('# Bob’s\u00A0member\ndata-dir: "/Bob\\u2019s/données" # – here\n');
  expect(loaded).toMatchObject({ kind: "run", config: { dataDir: "/Bob’s/données" } });
});

test("a special line break does not hide a policy in a comment", () => {
  const parsed = decodePolicy(Buffer.from("# Limits\u2028limits: [{ prefix: /a/, keys: 1 }]"));
  expect(parsed).toMatchObject({ ok: false, reason: expect.stringContaining("line 1: U+2028") });
});

test.each([
  [["--name=a\u00A0--client-cert-auth"], {}, "U+00A0 is a special space"],
  [["--name", "a\u00A0\u2013client-cert-auth"], {}, "U+00A0 is a special space"],
  [["--audit-log-file=“/audit.log”"], {}, "U+201C is a typographic quote"],
  [["--data-dir=/var/lib/etcd\u00A0"], {}, "U+00A0 is a special space"],
  [["--auth-token=jwt,sign-method=RS256,\u200Bttl=10s"], {}, "U+200B is an invisible character"],
  [[], { ETCD_NAME: "a\u00A0ETCD_CLIENT_CERT_AUTH=true" }, "U+00A0 is a special space"],
  [[], { "\uFEFFETCD_CLIENT_CERT_AUTH": "true" }, "U+FEFF is an invisible character"],
  [[], { "ETCD_CLIENT_CERT_AUTH\u00A0": "true" }, "U+00A0 is a special space"],
  [["--config-file=/etcd.yml"], { "\u00A0ETCD_CHECK_DATA_DIR": "true" }, "U+00A0 is a special space"],
])("the arguments %j with the variables %j are refused", (args, env, problem) => {
  expect(load(args, env)).toMatchObject(refusal(problem));
});

test("a flag cannot escape a character, so a path may have one inside", () => {
  const dataDir = "/Volumes/Bob’s\u00A0disk – 2/etcd";
  expect(load([`--data-dir=${dataDir}`])).toMatchObject({ kind: "run", config: { dataDir } });
});

test("the gRPC proxy refuses a value that has swallowed the next flag", () => {
  const args = ["start", "--data-dir=proxy\u00A0--trusted-ca-file=/ca.crt"];
  expect(parseProxyArguments(GRPC_PROXY, args)).toMatchObject(refusal("U+00A0 is a special space"));
});
