import { expect, test } from "vitest";
import { loadConfig } from "#/server/process/config/load-config.ts";
import { startFields } from "#/server/process/lifecycle/start-fields.ts";

function fieldsOf(...args: string[]): object {
  const loaded = loadConfig({ args, env: {}, readFile: () => "" });
  if (loaded.kind !== "run") throw new Error(JSON.stringify(loaded));
  return startFields(loaded.config);
}

test("the startup log line includes the local address from which peers are dialed", () => {
  const peer = ["--initial-advertise-peer-urls=http://10.0.0.1:2380", "--initial-cluster=default=http://10.0.0.1:2380"];
  expect(fieldsOf(...peer, "--feature-gates=SetMemberLocalAddr=true")).toMatchObject({ "local-address": "10.0.0.1" });
  expect(fieldsOf(...peer)).toMatchObject({ "local-address": "" });
});

test("the startup log line includes the limit behind the error `request is too large`, as etcd's does", () => {
  expect(fieldsOf()).toMatchObject({ "max-request-bytes": 1_572_864 });
});

test.each([
  ["http://p:1", "http://p:1"],
  ["http://me:se@cret@p:1", "http://p:1"],
  ["me:secret@p:1", "p:1"],
])(
  "in 3.6 mode, the startup log line includes the v2 discovery settings, and shows the proxy %s as %s",
  (proxy, logged) => {
    const flags = ["--compatibility=3.6", "--discovery=http://me:secret@d:1/token", `--discovery-proxy=${proxy}`];
    expect(fieldsOf(...flags)).toMatchObject({ "discovery-url": "http://d:1/token", "discovery-proxy": logged });
  },
);
